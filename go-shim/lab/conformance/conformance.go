// Package conformance has the scenarios of labrun check. Each isolates one rule of Raft, and
// runs on any Raft with the labs' interface: see package rig.
//
// An expectation must hold for every correct Raft, including one with PreVote, no-op entries or
// slow timers. So a scenario expects safety only of entries that were applied, and progress only
// of a majority that is fully connected for many election timeouts. Whatever else it needs is a
// part of its set-up. That includes the election of a particular server, whose timeout may always
// be the longest.
//
// The package is a part of labrun, and its API can change in any release.
package conformance

import (
	"slices"

	"pontoon.dev/go-shim/lab/conformance/rig"
)

// Part is a part of the Raft lab, by the letter that it has in every year.
type Part byte

// The parts, in the order in which students write them.
const (
	Elections Part = 'A' + iota
	Log
	Persistence
	Snapshots
)

func (p Part) String() string {
	return [...]string{"leader election", "log", "persistence", "snapshots"}[p-Elections]
}

// Scenario is one directed experiment.
type Scenario struct {
	Name    string
	Part    Part
	Rule    *rig.Rule // the rule that it tests; nil for a probe
	Servers int
	Run     func(*rig.Cluster)
}

// NeedsKill reports whether the scenario applies only to labs that have the method Kill.
func (s *Scenario) NeedsKill() bool { return s.Rule == stopsAfterKill }

// Scenarios are all scenarios. Within a part they go from basic to subtle.
var Scenarios = slices.Concat(
	in(Elections, electionScenarios, voteScenarios, electionAdvice),
	in(Log, applyScenarios, commitScenarios, restrictionScenarios, repairScenarios, lateMessageScenarios, logAdvice),
	in(Persistence, persistenceScenarios),
	in(Snapshots, snapshotScenarios, installScenarios),
)

// Extends reports whether s is a harder variant of other. If both violate an invariant, the
// violation is not attributed to the rule that s tests.
func (s *Scenario) Extends(other *Scenario) bool {
	return s.Name == "outdated-snapshot-call" && other.Name == "install-behind-commands"
}

// experiment is a scenario without its part.
type experiment struct {
	name    string
	rule    *rig.Rule
	servers int
	run     func(*rig.Cluster)
}

func in(part Part, lists ...[]experiment) []*Scenario {
	var all []*Scenario
	for _, e := range slices.Concat(lists...) {
		all = append(all, &Scenario{e.name, part, e.rule, e.servers, e.run})
	}
	return all
}
