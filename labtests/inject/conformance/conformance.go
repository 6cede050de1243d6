// Package conformance has the test scenarios that the command labrun check runs. Each scenario
// tests one rule of Raft, and runs on any Raft with the labs' interface: see package rig.
//
// The scenarios must accept every correct Raft, including one with PreVote, no-op entries or slow
// timers. So they check safety only for entries that were applied, and expect progress only from a
// majority that stays connected for many election timeouts. Some scenarios need a situation that
// Raft does not guarantee, such as a particular server winning an election. If that situation does
// not arise, the scenario is inconclusive and does not count as a failure.
//
// The package is a part of labrun, and its API can change in any release.
package conformance

import (
	"cmp"
	"slices"

	"pontoon.dev/inject/conformance/rig"
)

// Part is one of the four parts of the Raft lab. Its value is the part's letter, 'A' to 'D'.
type Part byte

// The parts of the Raft lab, in the order in which students implement them.
const (
	Elections Part = 'A' + iota
	Log
	Persistence
	Snapshots
)

func (p Part) String() string {
	return [...]string{"leader election", "log", "persistence", "snapshots"}[p-Elections]
}

// Scenario is a scripted test of one rule of Raft. Its Run function drives a cluster with the given
// number of servers.
type Scenario struct {
	Name string
	Part Part
	// Rule is the rule of Raft that the scenario tests. It is nil for the scenarios in [Probes].
	Rule    *rig.Rule
	Servers int
	Run     func(*rig.Cluster)
}

// NeedsKill reports whether the scenario tests the Raft's Kill method, and so applies only to labs
// whose Raft has one.
func (s *Scenario) NeedsKill() bool { return s.Rule == stopsAfterKill }

// Scenarios lists all scenarios that test a rule, ordered by the part of the lab. Within a part
// they go from basic to subtle.
var Scenarios = byPart(slices.Concat(singles, laterSingles, lastSingles, sweeps, laterSweeps))

func byPart(all []*Scenario) []*Scenario {
	slices.SortStableFunc(all, func(a, b *Scenario) int { return cmp.Compare(a.Part, b.Part) })
	return all
}

// Slots lists the probes, the scenarios and the random schedules in the order of their slots of virtual time. A slot is a part of the
// seed, so a new scenario goes to the end, and the replay commands of the others keep their meaning.
var Slots = slices.Concat(Probes, singles, sweeps, laterSingles, laterSweeps, Schedules, lastSingles)

// singles each try one position.
var singles = slices.Concat(
	in(Elections, electionScenarios, voteScenarios, electionAdvice),
	in(Log, applyScenarios, commitScenarios, restrictionScenarios, repairScenarios, lateMessageScenarios, logAdvice),
	in(Persistence, persistenceScenarios),
	in(Snapshots, snapshotScenarios, installScenarios),
)

// sweeps try all positions of an index, a term, a crash or a pause.
var sweeps = slices.Concat(
	in(Elections, electionRequests, electionReplies, electionPauses),
	in(Log, logReplies, logPauses),
	in(Persistence, persistenceCrashes),
	in(Snapshots, indexSweeps, snapshotRequests, snapshotReplies, snapshotCrashes, snapshotPauses),
)

// laterSingles each try one position too, but their slots follow those of the sweeps.
var laterSingles = slices.Concat(
	in(Log, []experiment{
		{"commit-beyond-leader", followsLeaderCommit, 5, commitBeyondLeader},
		{"requests-after-command", fewRequests, 3, requestsAfterCommand},
	}),
	in(Snapshots, []experiment{
		{"idle-install", catchesUpIdle, 3, idleInstall},
		{"snapshot-of-applied-index", compactsAllApplied, 3, snapshotOfAppliedIndex},
	}),
)

// laterSweeps have the slots after laterSingles.
var laterSweeps = slices.Concat(
	in(Log, []experiment{{"old-entry-on-most-followers", commitsOwnTerm, 5, figure8}}),
	in(Snapshots, installSweeps, applierSweeps),
)

// lastSingles have the slots after the random schedules.
var lastSingles = slices.Concat(
	in(Elections, []experiment{{"slow-reply", sendsWithoutReply, 3, slowReply}}),
	in(Log, []experiment{{"rejection-after-commit", rejectionKeepsLog, 5, rejectionAfterCommit}}),
	in(Elections, []experiment{
		{"denied-rival", timerResets, 3, deniedRival},
		{"vote-before-lock", rechecksTimeout, 3, requestVote.beforeLock},
	}),
	in(Log, []experiment{
		{"outdated-candidate-term", stepsDown, 3, outdatedCandidateTerm},
		{"rejected-heartbeats", timerRestarts, 3, rejectedHeartbeats},
		{"slow-reply-to-entries", sendsWithoutReply, 3, slowReplyToEntries},
		{"long-gap", backsUpQuickly, 3, longGap},
	}),
	in(Snapshots, []experiment{{"slow-reply-to-snapshot", sendsWithoutReply, 3, slowReplyToSnapshot}}),
)

// IsSweep reports whether the scenario is a part of a sweep. Those are long, so they also meet bugs of other rules.
func (s *Scenario) IsSweep() bool {
	return slices.Contains(sweeps, s) || slices.Contains(laterSweeps, s)
}

// Extends reports whether s is a harder variant of the given scenario. If the Raft violates the
// same invariant in both, the labrun tool reports a single bug, under the simpler scenario.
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
