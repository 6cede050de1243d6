package finite

import (
	"slices"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// The properties, as the package documentation numbers them.
const (
	progress = iota + 1
	bounds
	readiness
	contract
)

// The sizes are those of a real service, divided by a few thousand.
const (
	snapshotBytes = 32 << 10
	backlogBytes  = 256 << 10
	appendBytes   = 32 << 10
	commandBytes  = 128 << 10 // of the largest command
	burstBytes    = 192 << 10 // of the commands that are proposed together, and may share one write to the log
	loadPerSecond = 150       // bytes of the steady writes
	linkDelay     = 5 * time.Millisecond
	hostCount     = 5
	lagTimeouts   = 5 // election timeouts for which a leader's FSM may be behind
)

// setup describes the cluster of a plan.
type setup struct {
	logSetup
	size                  int
	isDurable             bool
	isUnguarded           bool // see search.Plan
	stateBytes            int64
	bytesPerSecond        int // of each link
	saveTime, restoreTime time.Duration
	timeout               time.Duration // the longest election timeout
	seed                  uint64
}

// choices are the words of a setup. Most plans have a long election timeout, which saves heartbeats.
var choices = [][]string{
	{"3", "3", "3", "2", "3", "1", "3", "4"},        // servers
	{"files", "durable"},                            // the form of the FSM
	{"96", "384", "768"},                            // KiB of state
	{"1024", "16", "64", "3", "16", "64"},           // KiB per second
	{"0", "20", "0", "120"},                         // seconds to write a snapshot
	{"0", "20", "0", "120"},                         // seconds to restore one
	{"10", "10", "10", "10", "10", "10", "10", "2"}, // seconds of election timeout
	search.Numbers(64),                              // the seed of the timeouts, which also selects the logSetup
}

// library has the calls that the tests replace to plant a fault.
type library struct {
	start  func(raft.Config, raft.FSM, raft.Storage, raft.Transport) (*raft.Node, error)
	health func(*raft.Node) error
	log    func(storageinfo.Log) storageinfo.Log
}

var pontoon = library{raft.New, (*raft.Node).Health, func(log storageinfo.Log) storageinfo.Log { return log }}

// mode returns the search of a library.
func mode(library library) search.Mode {
	m := search.Mode{
		Dir: "go-shim/internal/test/operatorsearch/finite", Setup: choices, StepsMax: 6,
		Hurries: []int{1, 20, 300, 1000, 3000, 8000, 15000, 40000},
		Execute: func(t *testing.T, p search.Plan) *search.Outcome {
			seconds := func(word int) time.Duration { return time.Duration(p.Number(word)) * time.Second }
			s := setup{
				size: p.Number(0), isDurable: p.Setup[1] == "durable", stateBytes: int64(p.Number(2)) << 10, bytesPerSecond: p.Number(3) << 10,
				saveTime: seconds(4), restoreTime: seconds(5), timeout: seconds(6), seed: uint64(p.Number(7)),
				isUnguarded: p.IsUnguarded, logSetup: logSetupOf(uint64(p.Number(7))),
			}
			return search.Simulate(t, func(o *search.Outcome, root string) { newWorld(s, library, o, root).run(p.Steps) })
		},
	}
	for _, a := range actions {
		m.Actions = append(m.Actions, slices.Repeat([]string{a.name}, a.weight)...)
	}
	return m
}
