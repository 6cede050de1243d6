package lines

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAShortDurationGetsAConditionalNote(t *testing.T) {
	notes, err := os.Create(filepath.Join(t.TempDir(), "notes"))
	if err != nil {
		t.Fatal(err)
	}
	stderr := os.Stderr
	os.Stderr, inVirtualTime = notes, true
	defer func() { os.Stderr, inVirtualTime = stderr, false; notes.Close() }()
	Duration(notes.Name()+" fires now", 1)
	Duration(notes.Name()+" sleeps for", 10)
	text, err := os.ReadFile(notes.Name())
	if err != nil || strings.Contains(string(text), "fires now") || !strings.Contains(string(text), "If you meant milliseconds") {
		t.Errorf("got %q, %v", text, err)
	}
}
