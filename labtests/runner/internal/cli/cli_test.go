package cli

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for _, c := range []struct {
		args, said string
		want       error
	}{
		{"-n 3", "", nil}, {"-h", "what it is for\n", flag.ErrHelp}, {"-m", "not defined: -m\nlabrun x -h lists the flags.\n", ErrSaid},
	} {
		flags := flag.NewFlagSet("labrun x", flag.ContinueOnError)
		n := flags.Int("n", 0, "a number")
		var out bytes.Buffer
		flags.SetOutput(&out)
		if err := Parse(flags, "what it is for\n", strings.Fields(c.args)); !errors.Is(err, c.want) || !strings.Contains(out.String(), c.said) {
			t.Errorf("%s: %v, said %q", c.args, err, &out)
		}
		if c.want == nil && *n != 3 {
			t.Errorf("%s: -n is %d", c.args, *n)
		}
	}
}

func TestWorkDir(t *testing.T) {
	temp, err := filepath.EvalSymlinks(t.TempDir())
	link := filepath.Join(t.TempDir(), "link") // as on macOS
	if err := errors.Join(err, os.Symlink(temp, link)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", link)
	dir, err := WorkDir("x")
	if err != nil || filepath.Dir(dir) != temp || !strings.HasPrefix(filepath.Base(dir), "labrun-x-") {
		t.Errorf("%s, %v", dir, err)
	}
	t.Setenv("TMPDIR", filepath.Join(temp, "nowhere"))
	if _, err := WorkDir("x"); err == nil || !strings.Contains(err.Error(), "set TMPDIR to one that is") {
		t.Error(err)
	}
}
