package storage_test

import (
	"bytes"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

func TestCheckAndOpenReportADiscardedEndOnce(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	running, crashed := t.TempDir(), t.TempDir()
	disk, err := storage.Open(running)
	must(err)
	defer disk.Close()
	for term := range uint64(10) {
		must(disk.Group(1).Save(&raft.Change{Term: term + 1})) // 128 bytes each
	}
	must(os.CopyFS(crashed, os.DirFS(running)))
	segment, err := os.OpenFile(filepath.Join(crashed, "log-1"), os.O_WRONLY, 0)
	must(err)
	defer segment.Close()
	_, err = segment.WriteAt(bytes.Repeat([]byte("bad!"), 256), 512)
	must(err)

	defer log.SetOutput(log.Writer())
	for _, want := range []bool{true, false} {
		var logged strings.Builder
		log.SetOutput(&logged)
		report, err := storage.Check(crashed)
		must(err)
		reopened, err := storage.Open(crashed)
		must(err)
		must(reopened.Close())
		for _, text := range []string{report, logged.String()} {
			if strings.Contains(text, "log-1 is unreadable from byte 512 (record 5)") != want {
				t.Errorf("a warning is expected: %t, but got %q", want, text)
			}
		}
	}
}
