package cluster_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// openFiles returns the files and directories of the site that this process has open.
func (s *site) openFiles() (names []string) {
	root, err := filepath.EvalSymlinks(s.root)
	s.must(err)
	open, err := os.ReadDir("/proc/self/fd")
	s.must(err)
	for _, descriptor := range open {
		if name, _ := os.Readlink("/proc/self/fd/" + descriptor.Name()); strings.HasPrefix(name, root) {
			names = append(names, name)
		}
	}
	return names
}

func TestNoDescriptorIsLeftToTheGarbageCollector(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	run(t, "", func(s *site) {
		s.createAlone("a")
		var backup bytes.Buffer
		_, err := s.servers["a"].Backup(s.ctx(), &backup)
		s.must(err)
		s.crash("a")
		for round := range 3 {
			s.must(os.RemoveAll(s.dir("a")))
			_, err = cluster.Restore(s.dir("a"), address("a"), bytes.NewReader(backup.Bytes()[:backup.Len()-1]))
			s.is(err, raft.ErrBadBackup, "")
			_, err = cluster.Restore(s.dir("a"), address("a"), bytes.NewReader(backup.Bytes()))
			s.must(err)
			if _, err = cluster.Restore(s.dir("a"), address("a"), bytes.NewReader(backup.Bytes())); err == nil {
				s.Error("Restore has accepted a directory that is not empty")
			}
			s.must(cluster.Recover(s.dir("a"), address("b")))
			s.is(s.open("a"), cluster.ErrWrongAddress, "")
			s.must(cluster.Recover(s.dir("a"), address("a")))
			s.start("a")
			s.must(s.servers["a"].Close())
			s.crash("a")

			s.must(os.RemoveAll(s.dir("c")))
			s.start("c")
			s.crash("c")

			authority, err := transport.OpenAuthority(s.dir(fmt.Sprint("authority", round/2)), "site")
			s.must(err)
			s.must(authority.WriteServer(s.dir(fmt.Sprint("certificates", round/2)), 1))
			if open := s.openFiles(); len(open) > 0 {
				s.Fatalf("round %d has left open %q", round, open)
			}
		}
	})
}
