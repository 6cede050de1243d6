package operatorsearch

import (
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// plan is a cluster and what happens to it. Its text form replays it.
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

// draw draws a number below n. Rapid favors small numbers more the larger the range is, which would
// starve most actions, so it draws octal digits.
func draw(t *rapid.T, n int) int {
	digit := rapid.IntRange(0, min(n, 8)-1).Draw(t, "digit")
	if n <= 8 {
		return digit
	}
	return (digit + 8*draw(t, (n+7)/8)) % n
}

// hurries cover the round trips of a change, which take 3 ms each, and an election.
var hurries = []int{1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 22, 26, 30, 45, 150, 350}

var steps = rapid.Custom(func(t *rapid.T) step {
	s := step{action: weightedActions[draw(t, len(weightedActions))], who: draw(t, 8), how: draw(t, 8), address: draw(t, 16)}
	if draw(t, 8) >= 5 {
		s.hurry = hurries[draw(t, len(hurries))]
	}
	return s
})

var plans = rapid.Custom(func(t *rapid.T) plan {
	return plan{
		size:      []int{1, 2, 2, 3, 3, 3, 4, 5}[draw(t, 8)],
		storage:   storages[draw(t, len(storages))],
		snapshots: snapshotForms[draw(t, len(snapshotForms))],
		seed:      draw(t, 64),
		steps:     slices.Concat(rapid.SliceOfN(steps, 0, 10).Draw(t, "steps"), rapid.SliceOfN(steps, 0, 10).Draw(t, "more")),
	}
})

func (p plan) String() string {
	parts := []string{fmt.Sprintf("%d %s %s %d", p.size, p.storage, p.snapshots, p.seed)}
	for _, s := range p.steps {
		parts = append(parts, fmt.Sprintf("%s %d %d %d %d", s.action, s.who, s.how, s.address, s.hurry))
	}
	return strings.Join(parts, "; ")
}

func parsePlan(text string) (p plan, err error) {
	parts := strings.Split(text, ";")
	_, err = fmt.Sscan(parts[0], &p.size, &p.storage, &p.snapshots, &p.seed)
	if err != nil || p.size < 1 || p.size > 5 || !slices.Contains(storages, p.storage) || !slices.Contains(snapshotForms, p.snapshots) {
		return p, fmt.Errorf("a plan begins like \"3 disk files 0\", not %q", parts[0])
	}
	for _, part := range parts[1:] {
		var s step
		_, err := fmt.Sscan(part, &s.action, &s.who, &s.how, &s.address, &s.hurry)
		if err != nil || actionNamed(s.action) == nil || min(s.who, s.how, s.address, s.hurry) < 0 {
			return p, fmt.Errorf("a step is an action and four numbers, not %q", part)
		}
		p.steps = append(p.steps, s)
	}
	return p, nil
}
