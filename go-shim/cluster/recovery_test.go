//go:build go1.25

package cluster_test

import (
	"bytes"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// writeJoiner writes the directory of a server that has received the log of another from a later leader.
func (s *site) writeJoiner(host string, id uint64, from string) {
	source, dir := datadir.Dir(s.dir(from)), datadir.Dir(s.dir(host))
	info, err := source.Inspect()
	s.must(err)
	original, err := storage.OpenReadOnly(source.Log())
	s.must(err)
	defer original.Close()
	stored, err := original.Group(datadir.Group).Load()
	s.must(err)
	for i, entry := range stored.Entries {
		if change, err := core.DecodeChange(entry.Data); entry.Change && err == nil && change.Transition == core.Carrier {
			stored.Entries[i] = raft.LogEntry{Index: entry.Index, Term: entry.Term} // a leader does not send its identity
		}
	}
	disk, err := storage.Open(dir.Log())
	s.must(err)
	defer disk.Close()
	s.must(disk.Group(datadir.Group).Save(&raft.Change{Term: stored.Term + 1, EntriesFrom: 1, Entries: stored.Entries[:info.LastIndex]}))
	s.must(dir.SetID(id))
	s.must(dir.SetAddress(address(host)))
}

func TestJoinerOfARecoveredClusterStartsNoClusterOfItsOwn(t *testing.T) {
	for _, hasRecoveredID := range []bool{false, true} { // the older flags reuse an ID after a lost disk
		run(t, "a", func(s *site) {
			s.edit = func(c *cluster.Config) {
				configure := c.Configure
				c.Configure = func(node *raft.Config, options *transport.Options) {
					configure(node, options)
					node.SnapshotBytes = 0
				}
			}
			s.create("a")
			s.crash("a")
			id, err := datadir.Dir(s.dir("a")).Recover(0, "")
			if s.must(err); !hasRecoveredID {
				id++
			}
			s.writeJoiner("b", id, "a")
			before, err := datadir.Dir(s.dir("b")).Inspect()
			s.must(err)
			s.start("b")
			s.crash("b")
			if after, err := datadir.Dir(s.dir("b")).Inspect(); err != nil || after.LastIndex != before.LastIndex {
				s.Errorf("same ID %v: Open has recovered the joiner: from %+v to %+v, %v", hasRecoveredID, before, after, err)
			}
			s.start("a")
			s.settle("a")
		})
	}
}

func TestServersThatWereEachRestoredWarn(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		var backup bytes.Buffer
		_, err := s.servers["a"].Backup(s.ctx(), &backup)
		s.must(err)
		s.crash("abc")
		s.wipe("abc")
		for _, host := range hosts("abc") {
			_, err := cluster.Restore(s.dir(host), address(host), bytes.NewReader(backup.Bytes()))
			s.must(err)
		}
		s.start("abc")
		time.Sleep(5 * time.Second)
		for host, other := range map[string]string{"a": "b", "b": "c", "c": "a"} {
			s.is(s.servers[host].Health(), raft.ErrForeignCluster, address(other)+" belongs to cluster")
		}
		s.crash("bc")
		s.wipe("bc")
		s.start("bc")
		s.settle("abc")
	})
}
