package cluster_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

// plant creates a file of the service at path, and returns the function that checks it. The kinds "directory", "link"
// and "dangling link" are those things, "loop" is a link that cannot be read, and any other is a file's content.
func (s *site) plant(path, kind string) (check func()) {
	s.must(os.MkdirAll(filepath.Dir(path), 0o700))
	target := filepath.Join(s.TempDir(), "target")
	switch kind {
	case "directory":
		s.must(os.Mkdir(path, 0o700))
	case "link":
		s.must(os.WriteFile(target, nil, 0o600))
		s.must(os.Symlink(target, path))
	case "dangling link":
		s.must(os.Symlink(target, path))
	case "loop":
		s.must(os.Symlink(path, path))
	default:
		s.must(os.WriteFile(path, []byte(kind), 0o600))
	}
	describe := func() string {
		info, err := os.Lstat(path)
		s.must(err)
		content, err := os.ReadFile(path)
		if err != nil {
			return info.Mode().String() + err.Error()
		}
		return info.Mode().String() + string(content)
	}
	before := describe()
	return func() {
		s.Helper()
		if after := describe(); after != before {
			s.Errorf("%s was %q, and is %q", path, before, after)
		}
	}
}

func (s *site) removeSnapshotFiles(host string) {
	files, _ := fs.Glob(os.DirFS(s.dir(host)), "snapshots/*.snapshot")
	for _, file := range files {
		s.must(os.Remove(filepath.Join(s.dir(host), file)))
	}
}

func TestServiceKeepsItsFilesWithAServersNamesAndCanBeRecovered(t *testing.T) {
	for _, kind := range []string{
		"rows", "", "web:8080", "directory", "link", "dangling link", "loop",
		strings.Repeat("\x00", 4096), "SQLite format 3\x00\x10", "\xff\xfe\xfe\xff\n", strings.Repeat("row\n", 5<<20),
	} {
		run(t, "a", func(s *site) {
			for _, name := range []string{"fsm", "address", "id", "manifest", "users.snapshot"} {
				defer s.plant(filepath.Join(s.dir("a"), name), kind)()
			}
			defer s.plant(filepath.Join(s.dir("a"), "restore.part"), "rows")()
			s.durable = &durableList{}
			s.create("a")
			_, err := s.servers["a"].TakeSnapshot(s.ctx())
			s.must(err)
			s.crash("a")
			s.removeSnapshotFiles("a")
			s.must(cluster.Recover(s.dir("a"), address("a")))
			s.start("a")
			s.settle("a")
		})
	}
}

func TestFilesThatAppearLaterAreKept(t *testing.T) {
	run(t, "a", func(s *site) {
		s.create("a")
		s.crash("a")
		for name, kind := range map[string]string{
			"id": "42", "address": "web:8080", "log/log-2": "a rotated log", "log/log-3": "directory", "log/log-04": "",
			"snapshots/00000000000000000001-users.snapshot": "rows", "snapshots/00000000000000000001.snapshot": "rows",
			"snapshots/00000000000000000001-0123456789abcdef.snapshot": "directory",
		} {
			path := filepath.Join(s.dir("a"), name)
			s.must(os.RemoveAll(path))
			defer s.plant(path, kind)()
		}
		target := filepath.Join(s.root, "rows")
		defer s.plant(target, "rows")()
		s.must(os.Symlink(target, filepath.Join(s.dir("a"), "snapshots", "00000000000000000000-own.part")))
		for range 2 {
			s.start("a")
			s.write("a")
			_, err := s.servers["a"].TakeSnapshot(s.ctx())
			s.must(err)
			s.crash("a")
		}
	})
}

func TestPrefixOfTheAddressIsTheServicesFile(t *testing.T) {
	for _, kind := range []string{"", address("a")[:1]} {
		run(t, "a", func(s *site) {
			s.create("a")
			s.crash("a")
			defer s.plant(filepath.Join(s.dir("a"), "address"), kind)()
			s.start("a")
			s.write("a")
		})
	}
}

func TestServicesFileNamedFSMHidesNoLostSnapshot(t *testing.T) {
	run(t, "a", func(s *site) {
		s.plant(filepath.Join(s.dir("a"), "fsm"), "rows")
		s.create("a")
		_, err := s.servers["a"].TakeSnapshot(s.ctx())
		s.must(err)
		s.crash("a")
		s.removeSnapshotFiles("a")
		s.is(cluster.Recover(s.dir("a"), address("a")), raft.ErrCorrupt, "")
	})
}

func TestOpenRejectsANewDirectoryWhoseNamesAreTaken(t *testing.T) {
	for name, kind := range map[string]string{
		"id": "7", "log": "rows", "snapshots": "rows", "restore.part": "directory", "log/manifest": "rows", "log/log-1": "rows",
	} {
		run(t, "a", func(s *site) {
			defer s.plant(filepath.Join(s.dir("a"), name), kind)()
			if err := s.open("a"); err == nil || !strings.Contains(err.Error(), s.dir("a")) {
				s.Errorf("with the file %s, Open returns %v", name, err)
			}
		})
	}
}

// Earlier releases wrote no mark beside a directory named fsm.
func TestRemedyForAMissingMarkNamesAFreePath(t *testing.T) {
	run(t, "a", func(s *site) {
		s.plant(filepath.Join(s.dir("a"), "fsm"), "directory")
		s.durable = &durableList{}
		s.create("a")
		_, err := s.servers["a"].TakeSnapshot(s.ctx())
		s.must(err)
		s.crash("a")
		s.removeSnapshotFiles("a")
		mark := filepath.Join(s.dir("a"), "fsm.pontoon")
		s.must(os.Remove(mark))
		s.is(cluster.Recover(s.dir("a"), address("a")), raft.ErrCorrupt, "write the word durable into "+mark)
		s.must(os.WriteFile(mark, []byte("durable\n"), 0o600))
		s.must(cluster.Recover(s.dir("a"), address("a")))
	})
}

func TestOwnFilesNeedNoSecondNameWhenTheAddressChanges(t *testing.T) {
	run(t, "a", func(s *site) {
		s.durable = &durableList{}
		s.start("x")
		s.crash("x")
		s.copyDir("x", "a")
		s.create("a")
		s.crash("a")
		s.copyDir("a", "y")
		s.must(cluster.Recover(s.dir("y"), address("y")))
		s.start("y")
		spares, _ := fs.Glob(os.DirFS(s.root), "*/*.pontoon")
		if stored, _ := os.ReadFile(filepath.Join(s.dir("y"), "address")); len(spares) > 0 || string(stored) != address("y") {
			s.Errorf("the address file has %q, beside %q", stored, spares)
		}
	})
}
