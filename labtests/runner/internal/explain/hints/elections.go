package hints

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/explain/source"
)

var splitVotes = finding.Rule{
	ID: "split-votes", Title: "Elections kept ending in split votes", Section: "§5.2 (randomized election timeouts)",
	Says:  "Election timeouts come from a range wide enough that one server usually starts well before the others.",
	Check: "Is the random range of the election timeout wide enough?",
	Read:  finding.PageTimers,
}

var sameTimeouts = finding.Rule{
	ID: "same-timeouts", Title: "Servers kept starting elections at the same moment", Section: "§5.2 (randomized election timeouts)",
	Says:  "Each server chooses a new random timeout for every election.",
	Check: "Is the timeout random, and chosen again for each election? Do all servers use the same seed?",
	Read:  finding.PageTimers,
}

const (
	failedElections = 3                    // in a row, before they are reported
	together        = 5 * time.Millisecond // how close candidates with the same timeout begin
)

// findSplitVotes finds recent terms in a row with several candidates and no leader. With simultaneous,
// the candidates must begin together, and so must most recent rivals: some do by chance.
func findSplitVotes(c *model.Cluster, report model.Report, simultaneous bool) {
	byTerm := map[uint64][]*model.Candidacy{}
	for _, one := range c.Candidacies() {
		if slices.ContainsFunc(one.Requests, func(k *model.Call) bool { return k.Handled >= 0 }) { // it is not isolated
			byTerm[one.Term] = append(byTerm[one.Term], one)
		}
	}
	var series, found [][]*model.Candidacy
	balance := 0 // recent rivals that began together, less those that did not
	for _, term := range slices.Sorted(maps.Keys(byTerm)) {
		rivals := byTerm[term]
		atOnce := len(rivals) > 1 && rivals[1].Start.At-rivals[0].Start.At <= together
		if recent := len(rivals) > 1 && c.IsRecent(rivals[0].Start); recent && atOnce {
			balance++
		} else if recent {
			balance--
		}
		if len(rivals) < 2 || c.HadLeader(term) || simultaneous && !atOnce {
			series = nil
		} else if series = append(series, rivals); len(series) >= failedElections && c.IsRecent(rivals[0].Start) {
			found = series
		}
	}
	if found == nil || simultaneous && balance <= 0 {
		return
	}
	var servers, evidence []int
	var requests []*model.Call
	for _, one := range slices.Concat(found[:failedElections]...) {
		servers, evidence, requests = append(servers, one.Server), append(evidence, one.Start.Pos), append(requests, one.Requests...)
	}
	text := "In %d elections in a row, from term %d on, several servers were candidates and none became leader."
	if simultaneous {
		text += fmt.Sprintf(" Each time, two of them started within %v of each other.", together)
	}
	if !c.RepliesDelayed(requests) {
		report(found[0][0].Start, servers, evidence, text, len(found), found[0][0].Term)
	}
}

var noLeader = finding.Rule{
	ID: "no-leader", Title: "No leader was elected for a long time", Section: "§5.2, §5.6",
	Says:  "A connected majority elects a leader within a few election timeouts.",
	Check: "Check the election timer, and the conditions for granting a vote.",
	Read:  finding.PageTimers,
}

// leaderless is a period in which a majority was connected, but no leader's request arrived anywhere.
type leaderless struct {
	from, to model.Step
	length   time.Duration
	servers  []int // that reach a majority
}

// longestLeaderless returns the longest recent such period. Its length is 0 if there is none.
func longestLeaderless(c *model.Cluster) leaderless {
	net := model.NewLinks(c)
	var now, longest leaderless
	open := false
	for e := range c.Steps {
		net.Update(e)
		changes := e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link
		k := c.Calls[model.MessageID(e)]
		// If the server is a separate process, only its reply shows that the request arrived.
		reached := e.Kind == trace.Handle || k != nil && e.Kind == trace.Reply && k.Handled < 0
		contact := reached && k != nil && decode.FromLeader(k.Request)
		if open {
			now.to, now.length = e, e.At-now.from.At
			if now.length > longest.length && c.IsRecent(e) {
				longest = now
			}
		}
		if changes || contact || !open {
			servers := net.Majority()
			now, open = leaderless{from: e, to: e, servers: servers}, servers != nil
		}
	}
	return longest
}

func findLeader(c *model.Cluster, report model.Report) {
	neverAsked := c.LeaderRequests+c.VoteRequests == 0
	if c.OpaqueVotes || c.Opaque && !neverAsked || neverAsked && c.Symptom != model.NoProgress {
		return
	}
	l := longestLeaderless(c)
	if l.length < model.MaxElectionTime {
		return
	}
	term, blocked := c.Value(l.servers[0], trace.StateTerm, l.to.Pos), source.Blocked(&c.Run, l.servers[0], "(nil chan)")
	campaigned := term != nil && term.Old != nil && term.Before > l.from.Pos && term.Call == 0
	silent := finding.Retitle("No server started an election", cmp.Or(source.WaitAdvice(blocked), "Does Make start a goroutine that begins an election when no leader has sent anything for a while?"))
	if campaigned {
		silent = finding.Retitle("A server started elections, but sent no RequestVote", "What keeps the candidate from sending its requests after it has increased its term?")
	}
	if neverAsked {
		report(l.from, l.servers, nil, "No server ever sent a RequestVote, although %s were running and connected for %s.%s", phrase.ServerList(l.servers), ms(l.length), has(term)+blocked, silent)
		return
	}
	tries, reasons := map[int]int{}, map[string]int{}
	var evidence []int
	var asked []*model.Call
	for _, one := range c.Candidacies() {
		if one.Start.Pos < l.from.Pos || one.Start.Pos > l.to.Pos {
			continue
		}
		tries[one.Server]++
		if len(evidence) < 6 {
			evidence = append(evidence, one.Start.Pos)
		}
		for _, k := range one.Requests {
			reasons[voteOutcome(c, k)]++
		}
		asked = append(asked, one.Requests...)
	}
	if c.RepliesDelayed(asked) {
		return
	}
	var who []string
	for _, id := range l.servers {
		if tries[id] > 0 {
			who = append(who, fmt.Sprintf("server %d started an election %s", id, phrase.Times(tries[id])))
		}
	}
	because, check := "None of them sent a RequestVote."+has(c.Value(l.servers[0], trace.StateRole, l.to.Pos), term)+blocked, "Does the election timer run again after every change of role?"
	if len(who) > 0 {
		because, check = "In that time, "+strings.Join(who, ", ")+". Of their vote requests, "+byFrequency(reasons)+".", "Check the conditions for granting a vote. Does the timer of every server fire, also of the one with the newest log?"
	}
	if len(who) == len(l.servers) && slices.Max(slices.Collect(maps.Values(tries))) == 1 {
		check = "No server started a second election. What keeps a candidate from starting one when its timer fires again?"
	}
	report(l.from, l.servers, evidence, "For %s, from %s on, no server received a request from a leader, although %s were running and connected. %s",
		ms(l.length), c.When(l.from.Pos), phrase.ServerList(l.servers), because, finding.Advice(check))
}

// voteOutcome describes the outcome of a RequestVote.
func voteOutcome(c *model.Cluster, k *model.Call) string {
	switch {
	case k.Handled < 0 && k.Reply == nil:
		return "were lost"
	case k.Reply == nil || k.Returned < 0:
		return "got no reply"
	case k.Granted():
		return "were granted"
	case k.Reply.Term > k.Request.Term:
		return "were rejected because of a higher term"
	case decode.Position{Term: k.Request.LogTerm, Index: k.Request.Index}.Less(k.Tail):
		return "were rejected because of a newer log"
	}
	return "were rejected"
}

// byFrequency lists counted phrases, the most frequent first.
func byFrequency(counts map[string]int) string {
	texts := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(texts, func(a, b string) int { return counts[b] - counts[a] })
	for i, text := range texts {
		texts[i] = fmt.Sprint(counts[text], " ", text)
	}
	return strings.Join(texts, ", ")
}
