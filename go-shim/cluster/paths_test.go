package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// tree returns the content of everything below a directory, by relative path.
func (s *site) tree(dir string) map[string]string {
	found := map[string]string{}
	s.must(fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			found[path] = "a directory"
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		found[path] = string(content)
		return err
	}))
	return found
}

func (s *site) expectTree(dir string, want map[string]string, after string) {
	s.Helper()
	if got := s.tree(dir); !maps.Equal(got, want) {
		s.Fatalf("%s has changed the other directory: it has %q, and had %q", after, slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
}

// expectRescue rescues a running server, and checks that the result has every write.
func (s *site) expectRescue(host string) {
	s.Helper()
	var backup bytes.Buffer
	_, err := s.servers[host].Rescue(s.ctx(), &backup)
	s.must(err)
	for _, command := range s.written {
		if !bytes.Contains(backup.Bytes(), []byte(command)) {
			s.Fatalf("the backup lacks %.60q", command)
		}
	}
	_, err = raft.CheckBackup(&backup)
	s.must(err)
}

// createAlone starts a cluster of one server that has a snapshot file.
func (s *site) createAlone(host string) {
	s.peers, s.written = host, nil
	s.create(host)
	_, err := s.servers[host].TakeSnapshot(s.ctx())
	s.must(err)
	time.Sleep(time.Second) // the older files are removed
}

func moveEntries(from, to string) error {
	entries, err := os.ReadDir(from)
	err = errors.Join(err, os.MkdirAll(to, 0o700))
	for _, entry := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())))
	}
	return err
}

// replacements make a path lead to another directory, or to other files. A rename has the effect of a mount.
var replacements = map[string]func(path, other string) error{
	"mounted over": func(path, other string) error {
		return errors.Join(os.Rename(path, path+".hidden"), os.Rename(other, path))
	},
	"mounted over by an empty volume": func(path, _ string) error {
		return errors.Join(os.Rename(path, path+".hidden"), os.Mkdir(path, 0o700))
	},
	"deleted and restored": func(path, other string) error {
		return errors.Join(os.RemoveAll(path), os.CopyFS(path, os.DirFS(other)))
	},
	"replaced by its own copy": func(path, _ string) error {
		return errors.Join(os.Rename(path, path+".old"), os.CopyFS(path, os.DirFS(path+".old")), os.RemoveAll(path+".old"))
	},
	"replaced by a link": func(path, other string) error {
		return errors.Join(os.Rename(path, path+".old"), os.Symlink(other, path))
	},
	"emptied and filled again": func(path, other string) error {
		return errors.Join(moveEntries(path, path+".old"), moveEntries(other, path))
	},
}

// isStillOwn has the replacements after which the path of the snapshots still leads to the server's own directory. Beside its
// own log, it takes an empty directory unless that is really a mount, and takes the files in its own directory for its own.
var isStillOwn = map[string]bool{"mounted over by an empty volume": true, "emptied and filled again": true}

func TestServerChangesNoOtherDirectory(t *testing.T) {
	for name, replace := range replacements {
		for _, part := range []string{".", "log", "snapshots"} {
			if part == "snapshots" && isStillOwn[name] {
				continue
			}
			for _, wait := range []time.Duration{0, 5 * time.Second} {
				for _, isBusy := range []bool{false, true} {
					t.Run(fmt.Sprintf("%s %s, wait %v, busy %t", part, name, wait, isBusy), func(t *testing.T) {
						run(t, "", func(s *site) { s.checkReplacement(part, replace, wait, isBusy) })
					})
				}
			}
		}
	}
}

func (s *site) checkReplacement(part string, replace func(path, other string) error, wait time.Duration, isBusy bool) {
	s.createAlone("b")
	s.crash("b")
	s.createAlone("a")
	server, path := s.servers["a"], filepath.Join(s.dir("a"), part)
	s.must(replace(path, filepath.Join(s.dir("b"), part)))
	before := s.tree(path)
	time.Sleep(wait)
	if isBusy {
		for i := range 10 {
			command := fmt.Sprintf("late write %d %0500d", i, 0)
			_, err := server.Propose(s.ctx(), []byte(command))
			if part != "snapshots" {
				s.is(err, raft.ErrStorage, "vanished")
				continue
			}
			s.must(err)
			s.written = append(s.written, command)
		}
		s.expectTree(path, before, "a write")
		_, _ = server.TakeSnapshot(s.ctx()) // it succeeds only while the snapshots have their own directory
		s.expectTree(path, before, "a snapshot")
		_, _ = server.Backup(s.ctx(), io.Discard) // it fails once the server has noticed the loss of its log
		s.expectRescue("a")
		time.Sleep(time.Minute)
		_, _ = server.Backup(s.ctx(), io.Discard)
		s.expectRescue("a")
		s.expectTree(path, before, "a backup")
		if server.Health() == nil {
			s.Error("the server reports nothing")
		}
	}
	_ = server.Close() // it fails if the log's own directory is gone
	s.expectTree(path, before, "the stop")
}

func TestServerRestartsOnAVolumeThatWasMountedLate(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("abc")
		for _, host := range hosts("abc") {
			s.must(os.Rename(s.dir(host), s.dir(host)+".volume"))
		}
		s.start("abc")
		for _, host := range hosts("abc") {
			s.must(replacements["mounted over"](s.dir(host), s.dir(host)+".volume"))
		}
		time.Sleep(5 * time.Second)
		_, err := s.servers["a"].Rescue(s.ctx(), new(bytes.Buffer))
		s.is(err, raft.ErrStorage, "no state")
		s.is(s.servers["a"].Health(), raft.ErrStorage, "late mount: restart it")
		s.is(s.servers["a"].Init(s.ctx()), raft.ErrStorage, "late mount")
		manual.Expect(s, s.servers["a"].Health(), "reports `ErrStorage` until the restart")
		for _, host := range hosts("abc") {
			s.must(s.servers[host].Close())
		}
		s.start("abc")
		s.settle("abc")
	})
}

func TestStartChangesNoDirectoryThatIsMountedMeanwhile(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("b")
		s.createAlone("a")
		s.crash("ab")
		before := s.tree(s.dir("b"))
		s.edit = func(config *cluster.Config) {
			configure := config.Configure
			config.Configure = func(node *raft.Config, options *transport.Options) {
				configure(node, options)
				// Open waits for the request to its own address, which takes longer than this.
				time.AfterFunc(time.Microsecond, func() { s.must(replacements["mounted over"](s.dir("a"), s.dir("b"))) })
			}
		}
		if err := s.open("a"); err == nil {
			s.Error("the server has started")
		}
		s.expectTree(s.dir("a"), before, "the start")
	})
}

func TestSnapshotsContinueAfterTheirDirectoryWasDeletedOrMoved(t *testing.T) {
	for name, change := range map[string]func(s *site, path string){
		"deleted and made again": func(s *site, path string) { s.must(errors.Join(os.RemoveAll(path), os.Mkdir(path, 0o700))) },
		"moved":                  func(s *site, path string) { s.must(os.Rename(path, path+".old")) },
		"moved and linked": func(s *site, path string) {
			s.must(errors.Join(os.Rename(path, path+".new"), os.Symlink(path+".new", path)))
		},
		"moved and made again": func(s *site, path string) { s.must(errors.Join(os.Rename(path, path+".old"), os.Mkdir(path, 0o700))) },
		"its files moved into a new one": func(s *site, path string) {
			s.must(errors.Join(os.Rename(path, path+".old"), moveEntries(path+".old", path)))
		},
		"only the log's files moved into a new data directory": func(s *site, _ string) {
			s.must(errors.Join(os.Rename(s.dir("a"), s.dir("old")), moveEntries(s.dir("old/log"), s.dir("a/log"))))
		},
		"moved back after a snapshot": func(s *site, path string) {
			s.must(os.Rename(path, path+".old"))
			s.write("a")
			_, err := s.servers["a"].TakeSnapshot(s.ctx())
			s.must(errors.Join(err, os.RemoveAll(path), os.Rename(path+".old", path)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "", func(s *site) {
				s.createAlone("a")
				change(s, filepath.Join(s.dir("a"), "snapshots"))
				s.write("a")
				_, err := s.servers["a"].TakeSnapshot(s.ctx())
				s.must(err)
				s.crash("a")
				s.start("a")
				s.settle("a")
			})
		})
	}
}

func TestRescueLeavesThePathOfAMovedDirectoryFree(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("a")
		s.must(os.Rename(s.dir("a"), s.dir("moved")))
		before := s.tree(s.root)
		time.Sleep(5 * time.Second)
		s.expectRescue("a")
		s.expectTree(s.root, before, "the backup")
		s.must(os.Rename(s.dir("moved"), s.dir("a")))
		s.settle("a")
	})
}

func TestSnapshotsThatAreRestoredInPlaceStay(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("b")
		s.crash("b")
		restored := s.written
		s.createAlone("a")
		s.write("a")
		for _, part := range []string{"/log", "/snapshots"} {
			s.must(replacements["emptied and filled again"](s.dir("a"+part), s.dir("b"+part)))
		}
		_, err := s.servers["a"].Backup(s.ctx(), io.Discard) // before the server has noticed anything
		if err != nil {
			s.is(err, raft.ErrStorage, "rescue")
		}
		s.expectRescue("a")
		time.Sleep(5 * time.Second)
		s.crash("a")
		for _, part := range []string{"/log", "/snapshots"} {
			s.must(moveEntries(s.dir("a"+part), s.dir("b"+part)))
		}
		s.peers, s.written = "b", restored
		s.start("b")
		s.settle("b")
	})
}

func TestServerWhoseLogVanishesBeforeANewSegmentCanBeRescued(t *testing.T) {
	for _, returns := range []bool{false, true} {
		run(t, "", func(s *site) {
			s.createAlone("a")
			server := s.servers["a"]
			s.must(os.Rename(s.dir("a"), s.dir("moved")))
			for range 17 { // more than a segment
				_, _, err := server.Start(bytes.Repeat([]byte("x"), 1<<20))
				s.must(err)
			}
			time.Sleep(10 * time.Second)
			s.is(server.Health(), raft.ErrStorage, "vanished")
			s.expectRescue("a")
			if returns {
				s.must(os.Rename(s.dir("moved"), s.dir("a")))
				time.Sleep(10 * time.Second)
				s.write("a")
			}
		})
	}
}

func TestRescueDoesNotWaitForEntriesThatTheServerCannotSave(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		server := s.servers["a"]
		s.wipe("a")
		_, _, err := server.Start(bytes.Repeat([]byte("x"), 16<<20)) // it needs a new segment, and the others commit it
		s.must(err)
		time.Sleep(10 * time.Second)
		s.crash("bc")
		s.expectRescue("a")
	})
}

func TestBackupOfAServerWhoseSaveWaitsIsNotStale(t *testing.T) {
	for _, host := range []string{"a", "b"} { // the leader, and a follower
		run(t, "abc", func(s *site) {
			s.create("abc")
			server, leader := s.servers[host], s.servers["a"]
			s.must(os.Rename(s.dir(host), s.dir("moved")))
			_, _, err := leader.Start(bytes.Repeat([]byte("x"), 16<<20)) // it needs a new segment
			s.must(err)
			for range 200 {
				time.Sleep(50 * time.Millisecond)
				if health := server.Health(); strings.Contains(fmt.Sprint(health), "ulimit") {
					s.Errorf("server %s gives the advice for another cause: %v", host, health)
					break
				}
			}
			time.Sleep(10 * time.Second)
			s.write("c")
			_, err = server.Backup(s.ctx(), io.Discard)
			s.is(err, raft.ErrStorage, "back up")
		})
	}
}

// countedList counts its snapshots, each of which takes a second.
type countedList struct {
	list
	saves atomic.Int32
}

func (c *countedList) Save() (func(io.Writer) error, error) {
	c.saves.Add(1)
	write, err := c.list.Save()
	return func(w io.Writer) error { time.Sleep(time.Second); return write(w) }, err
}

func TestRescuesShareOneFileAndCloseIt(t *testing.T) {
	run(t, "a", func(s *site) {
		fsm := &countedList{}
		s.fsm = fsm
		s.start("a")
		server := s.servers["a"]
		s.must(server.Init(s.ctx()))
		fsm.saves.Store(0)
		s.write("a")
		s.wipe("a")
		time.Sleep(5 * time.Second)
		results := make(chan error)
		for range 4 {
			go func() { _, err := server.Rescue(s.Context(), io.Discard); results <- err }()
		}
		s.must(errors.Join(<-results, <-results, <-results, <-results))
		if saves := fsm.saves.Load(); saves != 1 {
			s.Errorf("four rescues have saved the state %d times", saves)
		}
		brief, cancel := context.WithTimeout(s.Context(), time.Second/2)
		defer cancel()
		_, err := server.Rescue(brief, io.Discard)
		s.is(err, context.DeadlineExceeded, "")
		time.Sleep(time.Second)
		open, _ := os.ReadDir("/proc/self/fd") // only Linux has it
		for _, descriptor := range open {
			if name, _ := os.Readlink("/proc/self/fd/" + descriptor.Name()); strings.HasPrefix(name, s.root+"/.backup-") {
				s.Errorf("%s is still open", name)
			}
		}
	})
}

// The shell's $PWD may contain a link, after which ".." leads elsewhere than it seems to.
func TestRelativeDirectoryIsResolvedOnce(t *testing.T) {
	root := t.TempDir()
	if err := errors.Join(os.MkdirAll(filepath.Join(root, "real/cwd"), 0o700), os.Symlink("real/cwd", filepath.Join(root, "link"))); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(root, "link"))
	run(t, "", func(s *site) {
		s.root = ".."
		s.createAlone("a")
		elsewhere := s.TempDir()
		s.must(os.Chdir(elsewhere))
		s.write("a")
		_, err := s.servers["a"].TakeSnapshot(s.ctx())
		s.must(err)
		s.crash("a")
		s.root = filepath.Join(root, "real")
		s.start("a")
		s.settle("a")
	})
}
