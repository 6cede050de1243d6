package explain

import (
	"slices"
	"time"
)

// Elections that fail in a row before they are worth a word, and how close to
// each other candidates begin that have the same timeout.
const (
	failedElections = 3
	together        = 5 * time.Millisecond
)

var splitVotes = note{
	Rule{
		ID: "split-votes", Title: "Elections kept ending in split votes", Section: "§5.2 (randomized election timeouts)",
		Says:  "Election timeouts come from a range wide enough that one server usually starts well before the others.",
		Check: "Is the random range of the election timeout wide enough?",
		Read:  pageTimers,
	}, lookForSplitVotes,
}

func lookForSplitVotes(c *cluster, report report) {
	lookAtRivals(c, func(rounds [][]*candidacy, witnesses []int) {
		first := rounds[0]
		report(first[0].begins, contenders(rounds), witnesses,
			"In %d terms in a row, from term %d on, several servers were candidates and none won.", len(rounds), first[0].term)
	}, func([]*candidacy) bool { return true })
}

var sameTimeouts = note{
	Rule{
		ID: "same-timeouts", Title: "Election timeouts were not random", Section: "§5.2 (randomized election timeouts)",
		Says:  "Each server chooses a new random timeout for every election.",
		Check: "Is the timeout random, and chosen again for each election? Do all servers use the same seed?",
		Read:  pageTimers,
	}, lookForSameTimeouts,
}

func lookForSameTimeouts(c *cluster, report report) {
	if !c.mostlyTogether() {
		return // servers that look at their timers now and then meet by chance
	}
	lookAtRivals(c, func(rounds [][]*candidacy, witnesses []int) {
		first := rounds[0]
		report(first[0].begins, contenders(rounds), witnesses,
			"In %d terms in a row, from term %d on, %s started their elections within %v of each other.",
			len(rounds), first[0].term, serverList(contenders(rounds)), together)
	}, atTheSameTime)
}

func atTheSameTime(round []*candidacy) bool {
	return round[1].begins.At-round[0].begins.At <= together
}

// mostlyTogether reports whether connected rivals mostly started together shortly before the failure.
func (c *cluster) mostlyTogether() bool {
	byTerm, all, same := map[uint64][]*candidacy{}, 0, 0
	for _, one := range c.candidacies() {
		if c.lately(one.begins) && slices.ContainsFunc(one.asked, func(k *call) bool { return k.handled >= 0 }) {
			byTerm[one.term] = append(byTerm[one.term], one)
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

func contenders(rounds [][]*candidacy) []int {
	set := map[int]bool{}
	for _, round := range rounds {
		for _, one := range round {
			set[one.server] = true
		}
	}
	return sorted(set)
}

// lookAtRivals finds terms in a row, shortly before the failure, in which several
// stood, nobody won, and the test holds.
func lookAtRivals(c *cluster, say func(rounds [][]*candidacy, witnesses []int), test func([]*candidacy) bool) {
	byTerm := map[uint64][]*candidacy{}
	last := uint64(0)
	for _, one := range c.candidacies() {
		// Who is cut off takes no votes from anybody.
		if !slices.ContainsFunc(one.asked, func(k *call) bool { return k.handled >= 0 }) {
			continue
		}
		byTerm[one.term] = append(byTerm[one.term], one)
		last = max(last, one.term)
	}
	if last > sane {
		return
	}
	var rounds [][]*candidacy
	for term := uint64(1); term <= last+1; term++ {
		round := byTerm[term]
		if len(round) >= 2 && !c.led(term) && test(round) {
			rounds = append(rounds, round)
			continue
		}
		if len(rounds) >= failedElections && c.lately(rounds[len(rounds)-1][0].begins) {
			var witnesses []int
			var asked []*call
			for _, round := range rounds[:failedElections] {
				witnesses = append(witnesses, round[0].begins.at, round[1].begins.at)
				asked = slices.Concat(asked, round[0].asked, round[1].asked)
			}
			if !c.heldBack(asked) {
				say(rounds, witnesses)
				return
			}
		}
		rounds = nil
	}
}
