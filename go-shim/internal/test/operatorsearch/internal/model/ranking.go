package model

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/raft"
)

// ranking is what an operator compares to choose among directories.
type ranking struct {
	last           nodetypes.Position
	endsAtRecovery bool // so it is compared with the cluster that it came from
}

// isEarlier orders positions as the manual does: by term, and then by index.
func isEarlier(a, b nodetypes.Position) bool {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index)) < 0
}

// lastWriter returns the cluster that has added the directory's last write, or nil if that is not known.
func (d *directory) lastWriter() *cluster {
	if writes, _, _ := d.writes(); d.cluster != nil && d.cluster.isDerived && len(writes) <= d.cluster.inherited {
		return d.cluster.origin
	}
	return d.cluster
}

// checkRanking chooses between each two surviving directories of a cluster as the manual says, including the
// recovered ones. The choice must have every write that the other's server has applied.
func (w *world) checkRanking(c *cluster) {
	if c == nil || w.mayBeForked(c) || c.wasRolledBack || c.hadOldDisk {
		return
	}
	ranks := map[*directory]ranking{}
	var survivors []*directory
	for _, h := range w.hosts {
		for _, dir := range []*directory{h.dir, h.removed} {
			if dir == nil || dir.isDamaged || dir.lastWriter() != c || slices.Contains(survivors, dir) {
				continue
			}
			if rank, err := w.rankCopy(dir); err != nil {
				w.Violate(notStranded, "check rejects a directory", "%v", err)
			} else if dir.cluster == c || rank.endsAtRecovery {
				ranks[dir], survivors = rank, append(survivors, dir)
			}
		}
	}
	for _, chosen := range survivors {
		for _, other := range survivors {
			if chosen == other || isEarlier(ranks[chosen].last, ranks[other].last) {
				continue
			}
			w.Count(fmt.Sprint("check 3: a choice between directories; recovered: ", ranks[chosen].endsAtRecovery || ranks[other].endsAtRecovery))
			writes, _, _ := chosen.writes()
			if lost := missing(common(c.history, other.appliedWrites()), writes); len(lost) > 0 {
				w.Violate(lastCopy, "the directory with the latest entry lacks writes", "%v lacks %v of %v", ranks[chosen].last, lost, ranks[other].last)
			}
		}
	}
}

// rankCopy ranks a copy, because a server may run on the directory.
func (w *world) rankCopy(dir *directory) (ranking, error) {
	stopped := dir.copy(true)
	w.directories = w.directories[:len(w.directories)-1] // the plans' seeds count the directories
	defer os.RemoveAll(stopped.path)
	return w.driver.rank(stopped)
}

var checkLine = regexp.MustCompile(`(?m)^Server .* last (entry \d+ of term \d+)\.(.*)$`)

// rank reads the output of pontoon-kv check.
func (w *peersWorld) rank(dir *directory) (rank ranking, err error) {
	report, err := w.library.check(dir.path)
	if match := checkLine.FindStringSubmatch(report); match != nil {
		rank.endsAtRecovery = strings.Contains(match[2], "has no later write")
		_, err = fmt.Sscanf(match[1], "entry %d of term %d", &rank.last.Index, &rank.last.Term)
	}
	return rank, err
}

// rank returns the values that pontoon-kv check prints, because these storages have no data directory.
func (w *raftWorld) rank(dir *directory) (ranking, error) {
	info, err := raft.Inspect(dir, dir.owner)
	if err != nil {
		return ranking{}, err
	}
	history, err := raft.InspectHistory(dir, info)
	return ranking{history.Last, history.EndsAtRecovery()}, err
}
