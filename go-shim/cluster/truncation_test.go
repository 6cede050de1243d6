package cluster_test

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
)

// emptyFiles truncates the files of a host that match a pattern.
func (s *site) emptyFiles(host, pattern string) {
	s.Helper()
	names, err := fs.Glob(os.DirFS(s.dir(host)), pattern)
	if err != nil || len(names) == 0 {
		s.Fatalf("no file matches %s (%v)", pattern, err)
	}
	for _, name := range names {
		s.must(os.Truncate(filepath.Join(s.dir(host), name), 0))
	}
}

// writeUntilFailure proposes commands until one fails. That one times out if the followers reject it first.
func (s *site) writeUntilFailure(host string) {
	s.Helper()
	for i := range 100 {
		command := fmt.Sprintf("late write %d", i)
		if _, err := s.servers[host].Propose(s.ctx(), []byte(command)); err != nil {
			return
		}
		s.written = append(s.written, command)
		time.Sleep(50 * time.Millisecond)
	}
	s.Fatal("the server still acknowledges writes after five seconds")
}

func (s *site) expectTruncatedLog(host string) {
	s.Helper()
	health := s.servers[host].Health()
	s.is(health, raft.ErrStorage, "the log's files were truncated")
	if strings.Contains(health.Error(), "the log's files have vanished") {
		s.Errorf("server %s reports another cause: %v", host, health)
	}
}

func TestLogThatIsEmptiedDuringWritesLosesNoAcknowledgedWrite(t *testing.T) {
	for _, names := range []string{"a", "abc"} {
		for _, pattern := range []string{"log/log-*", "*/*"} {
			run(t, names, func(s *site) {
				s.create(names)
				time.Sleep(time.Second) // the snapshots are finished
				for _, host := range hosts(names) {
					s.emptyFiles(host, pattern)
				}
				s.writeUntilFailure("a")
				time.Sleep(5 * time.Second)
				_, err := s.servers["a"].Propose(s.ctx(), []byte("rejected"))
				s.is(err, raft.ErrStorage, "truncated")
				var latest []byte
				var latestIndex uint64
				for _, host := range hosts(names) {
					s.expectTruncatedLog(host)
					var backup bytes.Buffer
					info, err := s.servers[host].Rescue(s.ctx(), &backup)
					s.must(err)
					if info.Index > latestIndex {
						latest, latestIndex = backup.Bytes(), info.Index
					}
				}
				s.crash(names)
				s.wipe(names)
				_, err = cluster.Restore(s.dir("a"), address("a"), bytes.NewReader(latest))
				s.must(err)
				s.start(names[1:] + "a")
				s.settle(names)
			})
		}
	}
}

func TestServerWhoseLogWasEmptiedGetsANewDisk(t *testing.T) {
	for _, host := range []string{"a", "b"} { // the leader, and a follower
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.emptyFiles(host, "log/log-*")
			s.write("c")
			time.Sleep(10 * time.Second)
			s.expectTruncatedLog(host)
			s.write("c")
			_, err := s.servers[host].Backup(s.ctx(), io.Discard)
			s.is(err, raft.ErrStorage, "back up another server, or rescue this one")
			s.crash(host)
			s.replaceDisk(host, "c")
			s.settle("abc")
		})
	}
}

func TestLogThatIsMovedAndThenEmptiedReportsTheTruncation(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("a")
		s.must(os.Rename(s.dir("a"), s.dir("moved")))
		time.Sleep(5 * time.Second)
		s.is(s.servers["a"].Health(), raft.ErrStorage, "the log's files have vanished")
		manual.Expect(s, s.servers["a"].Health(), "They were only moved. | Move them back")
		s.emptyFiles("moved", "log/log-*")
		s.must(os.Rename(s.dir("moved"), s.dir("a")))
		time.Sleep(5 * time.Second)
		s.expectTruncatedLog("a")
	})
}

func TestServerWhoseLogIsEmptiedBeforeANewSegmentCanBeRescued(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("a")
		s.emptyFiles("a", "log/log-*")
		_, _, err := s.servers["a"].Start(bytes.Repeat([]byte("x"), 16<<20)) // its save waits for a new segment
		s.must(err)
		time.Sleep(10 * time.Second)
		s.expectTruncatedLog("a")
		s.expectRescue("a")
	})
}

func TestEmptiedSnapshotIsReplaced(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("a")
		s.emptyFiles("a", "snapshots/*.snapshot")
		time.Sleep(10 * time.Second)
		s.crash("a")
		s.start("a")
		s.settle("a")
	})
}

func TestStartNamesAnEmptiedSnapshot(t *testing.T) {
	run(t, "", func(s *site) {
		s.createAlone("a")
		s.crash("a")
		s.emptyFiles("a", "snapshots/*.snapshot")
		s.start("a")
		<-s.servers["a"].Done()
		s.is(s.servers["a"].Err(), raft.ErrCorrupt, "was truncated")
	})
}
