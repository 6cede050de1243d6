package hints

import (
	"slices"
	"time"

	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Elections that fail in a row before they are worth a word, and how close to
// each other candidates begin that have the same timeout.
const (
	failedElections = 3
	together        = 5 * time.Millisecond
)

var splitVotes = Hint{
	finding.Rule{
		ID: "split-votes", Title: "Elections kept ending in split votes", Section: "§5.2 (randomized election timeouts)",
		Says:  "Election timeouts come from a range wide enough that one server usually starts well before the others.",
		Check: "Is the random range of the election timeout wide enough?",
		Read:  finding.PageTimers,
	}, lookForSplitVotes,
}

func lookForSplitVotes(c *model.Cluster, report model.Report) {
	lookAtRivals(c, func(rounds [][]*model.Candidacy, witnesses []int) {
		first := rounds[0]
		report(first[0].Start, contenders(rounds), witnesses,
			"In %d terms in a row, from term %d on, several servers were candidates and none won.", len(rounds), first[0].Term)
	}, func([]*model.Candidacy) bool { return true })
}

var sameTimeouts = Hint{
	finding.Rule{
		ID: "same-timeouts", Title: "Election timeouts were not random", Section: "§5.2 (randomized election timeouts)",
		Says:  "Each server chooses a new random timeout for every election.",
		Check: "Is the timeout random, and chosen again for each election? Do all servers use the same seed?",
		Read:  finding.PageTimers,
	}, lookForSameTimeouts,
}

func lookForSameTimeouts(c *model.Cluster, report model.Report) {
	if !mostlyTogether(c) {
		return // servers that look at their timers now and then meet by chance
	}
	lookAtRivals(c, func(rounds [][]*model.Candidacy, witnesses []int) {
		first := rounds[0]
		report(first[0].Start, contenders(rounds), witnesses,
			"In %d terms in a row, from term %d on, %s started their elections within %v of each other.",
			len(rounds), first[0].Term, phrase.ServerList(contenders(rounds)), together)
	}, atTheSameTime)
}

func atTheSameTime(round []*model.Candidacy) bool {
	return round[1].Start.At-round[0].Start.At <= together
}

// mostlyTogether reports whether connected rivals mostly started together shortly before the failure.
func mostlyTogether(c *model.Cluster) bool {
	byTerm, all, same := map[uint64][]*model.Candidacy{}, 0, 0
	for _, one := range c.Candidacies() {
		if c.IsRecent(one.Start) && slices.ContainsFunc(one.Requests, func(k *model.Call) bool { return k.Handled >= 0 }) {
			byTerm[one.Term] = append(byTerm[one.Term], one)
		}
	}
	for _, round := range byTerm {
		if len(round) >= 2 {
			if all++; atTheSameTime(round) {
				same++
			}
		}
	}
	return same*2 > all
}

func contenders(rounds [][]*model.Candidacy) []int {
	set := map[int]bool{}
	for _, round := range rounds {
		for _, one := range round {
			set[one.Server] = true
		}
	}
	return model.SortedIDs(set)
}

// lookAtRivals finds terms in a row, shortly before the failure, in which several
// stood, nobody won, and the test holds.
func lookAtRivals(c *model.Cluster, say func(rounds [][]*model.Candidacy, witnesses []int), test func([]*model.Candidacy) bool) {
	byTerm := map[uint64][]*model.Candidacy{}
	last := uint64(0)
	for _, one := range c.Candidacies() {
		// Who is cut off takes no votes from anybody.
		if !slices.ContainsFunc(one.Requests, func(k *model.Call) bool { return k.Handled >= 0 }) {
			continue
		}
		byTerm[one.Term] = append(byTerm[one.Term], one)
		last = max(last, one.Term)
	}
	if last > model.MaxEntries {
		return
	}
	var rounds [][]*model.Candidacy
	for term := uint64(1); term <= last+1; term++ {
		round := byTerm[term]
		if len(round) >= 2 && !c.HadLeader(term) && test(round) {
			rounds = append(rounds, round)
			continue
		}
		if len(rounds) >= failedElections && c.IsRecent(rounds[len(rounds)-1][0].Start) {
			var witnesses []int
			var asked []*model.Call
			for _, round := range rounds[:failedElections] {
				witnesses = append(witnesses, round[0].Start.Pos, round[1].Start.Pos)
				asked = slices.Concat(asked, round[0].Requests, round[1].Requests)
			}
			if !c.RepliesDelayed(asked) {
				say(rounds, witnesses)
				return
			}
		}
		rounds = nil
	}
}
