package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestExportSurvivesTheShell(t *testing.T) {
	for _, c := range []struct{ flag, before, want string }{
		{"-L/a", "", "-L/a"},
		{"-L/a", "-L/a -g", "-L/a -g"},
		{"-L/a", "-L/ab $HOME", "-L/a -L/ab $HOME"},
		{"-L/Jo's Mac", "-g", `"-L/Jo's Mac" -g`},
		{`-L/the "new" Mac`, "", `'-L/the "new" Mac'`},
		{`-L/"Jo's"`, "", `-L/"Jo's"`},
	} {
		out, err := exec.Command("sh", "-c", export("V", c.flag, c.before)+`; printf %s "$V"`).Output()
		if err != nil || string(out) != c.want {
			t.Errorf("%+v: got %q, %v", c, out, err)
		}
	}
}

func TestFindSource(t *testing.T) {
	built := t.TempDir()
	if err := os.MkdirAll(filepath.Join(built, libraryDir, library), 0o777); err != nil {
		t.Fatal(err)
	}
	const replaced = `{"Replace": {"Path": "git.test/p/go-shim", "Version": "v0.1.0", "Dir": "/none"}}`
	for name, c := range map[string]struct{ list, download, hash, fails string }{
		"release":         {list: `{"Version": "v0.1.0", "Dir": "` + built + `"}`},
		"git":             {list: replaced, download: `{"Origin": {"VCS": "git", "Hash": "abc"}}`, hash: "abc"},
		"no origin":       {list: replaced, download: `{"Path": "git.test/p/go-shim"}`, fails: "GOPRIVATE=git.test/p/go-shim"},
		"local directory": {list: `{"Version": "v0.0.0", "Replace": {"Dir": "/none"}}`, fails: "run make build"},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			script := "#!/bin/sh\ncase $* in list*) echo '" + c.list + "';; *git.test/p/go-shim@v0.1.0) echo '" + c.download + "';; esac\n"
			if err := os.WriteFile(filepath.Join(bin, "go"), []byte(script), 0o777); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", bin)
			source, err := findSource()
			if (err != nil) != (c.fails != "") || err != nil && !strings.Contains(err.Error(), c.fails) {
				t.Errorf("got the error %v", err)
			}
			if (source != nil) != (c.hash != "") || source != nil && source.Hash != c.hash {
				t.Errorf("got the source %+v", source)
			}
		})
	}
}
