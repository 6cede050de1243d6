package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
)

func TestCheckNamesTheSignatureOfCall(t *testing.T) {
	t.Parallel()
	parameters := regexp.MustCompile(`ClientEnd\) Call\([^)]*`)
	l := newLab(t, 2023, func(dir string) error {
		textbookRaft(t, 2023, filepath.Join(dir, "src", "raft"))
		file := filepath.Join(dir, "src", "labrpc", "labrpc.go")
		return os.WriteFile(file, []byte(parameters.ReplaceAllString(read(t, file), "$0, marks ...string")), 0o666)
	})
	code, _, words := l.check()
	const want = "Call(svcMeth string, args interface{}, reply interface{}) bool"
	if code != cli.ExitUsage || !strings.Contains(words, want) {
		t.Errorf("exit code %d\n%s", code, words)
	}
}
