package testcmd

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestScriptsVerdicts(t *testing.T) {
	for said, want := range map[string]string{
		"*** Starting wc test.\n--- wc test: PASS\n": "wc pass ",
		"*** Starting job count test.\n--- map jobs ran incorrect number of times (9 != 8)\n--- job count test: FAIL\n": "job_count fail map jobs ran incorrect number of times (9 != 8)",
		// Two checks, of which the first fails: the last verdict counts.
		"*** Starting map parallelism test.\n--- saw 1 workers rather than 2\n--- map parallelism test: FAIL\n--- map parallelism test: PASS\n": "map_parallelism pass ",
		"*** Starting crash test.\npanic: index out of range\n":                                                                                 "crash fail the lab's script ended in the middle of this test",
		"go: cannot build\n": " fail the lab's script ended in the middle of this test",
	} {
		o := judge(said, false)
		if got := fmt.Sprint(o.Test, " ", o.Verdict, " ", o.Reason); got != want || string(o.Output) != said {
			t.Errorf("%q: %s\n%s", said, got, o.Output)
		}
	}
	noisy := "*** Starting wc test.\nworker: dialing\n--- wc test: PASS\n"
	if quiet, all := judge(noisy, false), judge(noisy, true); strings.Contains(string(quiet.Output), "dialing") || string(all.Output) != noisy {
		t.Errorf("%q, and with -v %q", quiet.Output, all.Output)
	}
}

func TestScriptRunsFromADirectoryThatPathCannotName(t *testing.T) {
	if path, err := foreground(t.TempDir() + "/12:30"); err != nil || path != "PATH="+os.Getenv("PATH") {
		t.Errorf("got %s, %v", path, err)
	}
}
