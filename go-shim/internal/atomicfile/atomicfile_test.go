package atomicfile

import (
	"os"
	"strings"
	"testing"
)

func TestMkdirAllTakesPathsAsTheSystemDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"a/b/", "c//d/.", "missing/../e", "a", "/"} {
		if err := MkdirAll(dir, os.Mkdir); err != nil {
			t.Error(err)
		} else if _, err := os.Stat(dir); err != nil {
			t.Error(err)
		}
	}
	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := MkdirAll("file", os.Mkdir); err == nil || !strings.Contains(err.Error(), "file: not a directory") {
		t.Errorf("for a file: %v", err)
	}
}
