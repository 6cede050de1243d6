package peers

import (
	"context"
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// The properties, as the package documentation numbers them.
const (
	noWorse = iota + 1
	notStranded
	lastCopy
	noFalseAlarm
	trueHealth
	separateCopy
	oneCluster
	procedures
)

// The shortest election timeout is the default, a second. The checks wait in units of the longest one,
// so a narrow range makes them cheap. An idle cluster sends few heartbeats.
const (
	timeout   = 1200 * time.Millisecond // the longest election timeout
	heartbeat = 400 * time.Millisecond
	linkDelay = time.Millisecond
	saveDelay = time.Millisecond
	longWait  = 60 * timeout // for what must happen eventually
)

// setup describes the cluster of a plan.
type setup struct {
	size          int
	isInitialized bool // before the first step
	hasWildcard   bool // the servers listen on all interfaces
	hasBlankDisks bool // see newDirectory
	seed          uint64
}

var choices = [][]string{
	{"3", "2", "3", "1", "3", "2", "4", "5"},
	append(slices.Repeat([]string{"init"}, 7), "no-init"),
	{"bound", "wildcard"},
	append(slices.Repeat([]string{"formatted"}, 127), "blank"),
	search.Numbers(64),
}

// library has the calls that the tests replace to plant a fault.
type library struct {
	open       func(cluster.Config, raft.Saver) (*cluster.Server, error)
	initialize func(*cluster.Server, context.Context) error
	remove     func(*cluster.Server, context.Context, string) error
	recover    func(dir, address string) error
	health     func(*cluster.Server) error
}

var pontoon = library{cluster.Open, (*cluster.Server).Init, (*cluster.Server).Remove, cluster.Recover, (*cluster.Server).Health}

// mode returns the search of a library.
func mode(library library) search.Mode {
	m := search.Mode{
		Dir: "go-shim/operatorsearch/peers", Setup: choices, StepsMax: 12,
		// A join takes about 40 ms, and a replacement waits a second for the old member's silence.
		Hurries: []int{1, 4, 8, 11, 14, 18, 22, 27, 33, 60, 130, 520, 1010, 1060, 1500, 3000},
		Execute: func(t *testing.T, p search.Plan) *search.Outcome {
			s := setup{p.Number(0), p.Setup[1] == "init", p.Setup[2] == "wildcard", p.Setup[3] == "blank", uint64(p.Number(4))}
			return search.Simulate(t, func(o *search.Outcome, root string) { newWorld(s, library, o, root).run(p.Steps) })
		},
	}
	for _, a := range actions {
		m.Actions = append(m.Actions, slices.Repeat([]string{a.name}, a.weight)...)
	}
	return m
}
