package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
)

// waits is what labrun says when somebody else on this machine tests MapReduce, too.
var waits = regexp.MustCompile(`(?m)^labrun: you have another MapReduce test running.*\n`)

// The years differ in what the coordinator is called, where its socket is, and who runs the
// tests. Those of 2021 are built with the race detector.
func TestMapReduceOfEachYear(t *testing.T) {
	for year, passed := range map[int]string{
		2017: "--- wc test: PASS\n*** Starting ii test.\n--- ii test: PASS\n",
		2020: "--- wc test: PASS\n", 2021: "--- wc test: PASS\n", 2023: "--- wc test: PASS\n", 2026: "",
	} {
		t.Run(fmt.Sprint(year), func(t *testing.T) {
			if year != 2017 && testing.Short() {
				t.Skip("compiles go's library for plugins")
			}
			code, out, words := newLab(t, year, leaveOver).run(nil, "mr")
			words = waits.ReplaceAllString(words, "")
			if code != 0 || !strings.Contains(out, passed) || !strings.Contains(out, "PASS\nok  \t") || strings.Count(words, "\n") != 1 {
				t.Errorf("exit code %d\n%s%s", code, out, words)
			}
		})
	}
}

// leaveOver writes what tests have left in a checkout, which must stay as it is.
func leaveOver(dir string) error {
	for _, name := range []string{"mapreduce/824-mrinput-0.txt", "main/mrtmp.wcseq", "main/mrworker", "mrapps/wc.so"} {
		err := os.WriteFile(filepath.Join(dir, "src", name), []byte("of an earlier run"), 0o666)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the year has no such directory
			return err
		}
	}
	return nil
}

func TestStudentsMapReduceFailsInTheScriptsWords(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles go's library for plugins")
	}
	change := func(from, to string) func(dir string) error {
		return func(dir string) error {
			name := filepath.Join(dir, "src", "mr", "coordinator.go")
			text, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			return os.WriteFile(name, []byte(strings.Replace(string(text), from, to, 1)), 0o666)
		}
	}
	code, out, words := newLab(t, 2023, change("return false", "return true")).run(nil, "mr", "-impl", "own", "-count", "2")
	if code != 1 || !strings.Contains(out, "--- wc output is not the same as mr-correct-wc.txt\n--- wc test: FAIL\n") || !strings.Contains(out, "2 passes of 1 test") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	l := newLab(t, 2023, change("return false", "return fals"))
	code, out, words = l.run(nil, "mr", "-impl", "own")
	coordinator := filepath.Join(l.dir, "src/mr/coordinator.go")
	want := fmt.Sprintf("%s:%d:9: undefined: fals", coordinator, lineOf(t, read(t, coordinator), "return fals"))
	if code != cli.ExitUsage || out != "" || !strings.Contains(words, "labrun: mr does not compile as it is") || !strings.Contains(words, want) {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
