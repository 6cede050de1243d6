package main

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
)

// The signal has arrived before labrun starts the go command, so nothing is compiled.
func TestInterruptBeforeTheFirstRun(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(gotool.Interrupted{Signal: syscall.SIGINT})
	classic, processes := textbookLab(t, 2023, "", ""), textbookLab(t, 2026, "", "")
	profile := filepath.Join(t.TempDir(), "cpu.prof")
	for name, c := range map[string]struct {
		args []string
		list string // a field that must be an empty list
	}{
		"test":      {[]string{"test", "-lab", classic.dir, "-cpuprofile", profile}, "runs"},
		"processes": {[]string{"test", "-lab", processes.dir, "-real"}, "runs"},
		"check":     {[]string{"check", "-lab", classic.dir}, "parts"},
	} {
		file := filepath.Join(t.TempDir(), "results.json")
		if err := dispatch(ctx, append(c.args, "-json", file)); cli.Report(err) != 130 {
			t.Errorf("%s: the exit code is not 130: %v", name, err)
		}
		var d map[string]any
		err := json.Unmarshal([]byte(read(t, file)), &d)
		if list, isList := d[c.list].([]any); err != nil || d["interrupted"] != true || d["passed"] != false || !isList || len(list) > 0 || d["abandoned"] == 0.0 {
			t.Errorf("%s: %v\n%s", name, err, read(t, file))
		}
	}
	if _, err := os.Stat(profile); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("there is a file for the profile, although no test ran (%v)", err)
	}
}
