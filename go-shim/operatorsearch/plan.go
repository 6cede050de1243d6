package operatorsearch

import (
	"testing"

	"pontoon.dev/go-shim/operatorsearch/internal/search"
)

// plan is a cluster and what happens to it.
type plan struct {
	size      int
	storage   string // one of storages
	snapshots string // one of snapshotForms
	seed      int    // of election timeouts and links
	steps     []step
}

const (
	inMemory   = "memory"
	onDisk     = "disk"
	noCommit   = "no-commit-index"
	withCommit = "commit-index"
	asBytes    = "bytes"
	asFiles    = "files"
	asDurable  = "durable" // files, and an FSM on disk
)

var (
	// Opening a disk reads 16 MiB, so a storage in memory that keeps the commit index as a disk does
	// takes most of its share.
	storages      = []string{withCommit, inMemory, noCommit, withCommit, inMemory, onDisk, withCommit, noCommit}
	snapshotForms = []string{asBytes, asFiles, asDurable}
)

// step is one action of the operator, or one fault. Its arguments select among the servers that
// exist when it runs, so every step is valid after any other, and 0 selects the ordinary choice.
type step struct {
	action  string
	who     int // selects a server or an ID
	how     int // selects a variant of the action
	address int // selects a right or wrong address
	hurry   int // the next step follows after this many milliseconds; 0 lets the cluster settle
}

// hurries cover the round trips of a change, which take 3 ms each, and an election.
var hurries = []int{1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 22, 26, 30, 45, 150, 350}

// mode returns the search of a library.
func mode(library library) search.Mode {
	return search.Mode{
		Dir: "go-shim/operatorsearch", Actions: weightedActions, Hurries: hurries, StepsMax: 20,
		Setup: [][]string{{"1", "2", "2", "3", "3", "3", "4", "5"}, storages, snapshotForms, search.Numbers(64)},
		Execute: func(t *testing.T, drawn search.Plan) *search.Outcome {
			p := plan{size: drawn.Number(0), storage: drawn.Setup[1], snapshots: drawn.Setup[2], seed: drawn.Number(3)}
			for _, s := range drawn.Steps {
				p.steps = append(p.steps, step{s.Action, s.Who, s.How, s.Which, s.Hurry})
			}
			return execute(t, p, library)
		},
	}
}
