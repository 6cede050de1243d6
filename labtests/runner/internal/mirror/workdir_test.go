package mirror

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestWorkdirHasTheFilesAroundThePackage(t *testing.T) {
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"src/raft/raft.go": {}, "src/raft/.env": {}, "src/raft/logs/old.txt": {Data: make([]byte, maxCopiedFile+1)},
		"src/main/main.go": {}, "src/main/book.txt": {}, "conf/raft.json": {}, ".git/HEAD": {},
	})
	if err != nil {
		t.Fatal(err)
	}
	dir, err := ReadWorkdir(root+"/src", root+"/src/raft").CopyTo(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{
		".env": true, "logs": true, "../../conf/raft.json": true, "logs/old.txt": false, "../main": false, "../../.git": false,
	} {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v, want it copied: %v", name, err, want)
		}
	}
}
