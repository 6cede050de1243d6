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

var sameTimeouts = finding.Rule{
	ID: "same-timeouts", Title: "Servers kept asking for votes at the same moment",
	Section: "§5.2 (randomized election timeouts)",
	Says:    "Each server chooses a new random timeout for every election.",
	Read:    finding.PageTimers,
}

const (
	failedElections = 3                    // in a row, before they are reported
	together        = 5 * time.Millisecond // how close candidates with the same timeout begin
)

// election has the candidates of one term whose requests arrived, in order of time.
type election []*model.Candidacy

func (e election) isSimultaneous() bool { return len(e) > 1 && e[1].Start.At-e[0].Start.At <= together }

// elections returns the elections in the order of their terms.
func elections(c *model.Cluster) []election {
	byTerm := map[uint64]election{}
	for _, one := range c.Candidacies() {
		if slices.ContainsFunc(one.Requests, func(k *model.Call) bool { return k.Handled >= 0 }) {
			byTerm[one.Term] = append(byTerm[one.Term], one)
		}
	}
	return slices.SortedFunc(maps.Values(byTerm), func(a, b election) int { return cmp.Compare(a[0].Term, b[0].Term) })
}

// failedTogether returns the last recent series of simultaneous elections without a leader, or nil.
func failedTogether(c *model.Cluster, all []election) (found []election) {
	var series []election
	for _, e := range all {
		if !e.isSimultaneous() || c.HadLeader(e[0].Term) {
			series = nil
			continue
		}
		series = append(series, e)
		if len(series) >= failedElections && c.IsRecent(e[0].Start) {
			found = series
		}
	}
	return found
}

// mostlySimultaneous reports whether most recent rivals began together. Some do so by chance.
func mostlySimultaneous(c *model.Cluster, all []election) bool {
	balance := 0
	for _, e := range all {
		switch {
		case len(e) < 2 || !c.IsRecent(e[0].Start):
		case e.isSimultaneous():
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

func findSameTimeouts(c *model.Cluster, report model.Report) {
	all := elections(c)
	found := failedTogether(c, all)
	if found == nil || !mostlySimultaneous(c, all) {
		return
	}
	var servers, evidence []int
	var requests []*model.Call
	for _, one := range slices.Concat(found[:failedElections]...) {
		servers = append(servers, one.Server)
		evidence = append(evidence, one.Start.Pos)
		requests = append(requests, one.Requests...)
	}
	if !c.RepliesDelayed(requests) {
		report(found[0][0].Start, servers, evidence,
			"In %d elections in a row, from term %d on, several servers asked for votes and none acted as leader. "+
				"Each time, two of them asked within %v of each other.", len(found), found[0][0].Term, together)
	}
}

var noLeader = finding.Rule{
	ID: "no-leader", Title: "No leader's request arrived for a long time", Section: "§5.2, §5.6",
	Says: "A connected majority elects a leader within a few election timeouts.",
	Read: finding.PageTimers,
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
		reached := e.Kind == trace.Handle || (k != nil && e.Kind == trace.Reply && k.Handled < 0)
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
	switch l := longestLeaderless(c); {
	case c.OpaqueVotes || l.length < model.MaxElectionTime:
	case neverAsked && c.Symptom == model.NoProgress:
		report(l.from, l.servers, nil,
			"No server ever sent a RequestVote, although %s were running and connected for %s.%s",
			phrase.ServerList(l.servers), ms(l.length), l.state(c), finding.Retitle("No server asked for votes"))
	case !neverAsked && !c.Opaque:
		reportLeaderless(c, report, l)
	}
}

// state describes one server at the end of the period.
func (l leaderless) state(c *model.Cluster) string {
	id, at := l.servers[0], l.to.Pos
	return hadAt(c, at, c.Value(id, trace.StateRole, at), c.Value(id, trace.StateTerm, at)) +
		source.Blocked(&c.Run, id, "(nil chan)")
}

// maxCandidacies bounds the elections that are shown as evidence.
const maxCandidacies = 6

func reportLeaderless(c *model.Cluster, report model.Report, l leaderless) {
	tries := map[int]int{}
	var starts []int
	var asked []*model.Call
	for _, one := range c.Candidacies() {
		if l.from.Pos <= one.Start.Pos && one.Start.Pos <= l.to.Pos {
			tries[one.Server]++
			starts = append(starts, one.Start.Pos)
			asked = append(asked, one.Requests...)
		}
	}
	if !c.RepliesDelayed(asked) {
		report(l.from, l.servers, starts[:min(len(starts), maxCandidacies)],
			"For %s, from %s on, no server received a request from a leader, although %s were running and connected. "+
				"%s",
			ms(l.length), c.When(l.from.Pos), phrase.ServerList(l.servers), l.describeTries(c, tries, asked))
	}
}

func (l leaderless) describeTries(c *model.Cluster, tries map[int]int, asked []*model.Call) string {
	var candidates []string
	for _, id := range l.servers {
		if tries[id] > 0 {
			candidates = append(candidates, fmt.Sprintf("server %d asked for votes %s", id, phrase.Times(tries[id])))
		}
	}
	if len(candidates) == 0 {
		return "None of them asked for votes in a new term." + l.state(c)
	}
	outcomes := map[string]int{}
	for _, k := range asked {
		if slices.Contains(l.servers, k.From) {
			outcomes[voteOutcome(k)]++
		}
	}
	return "In that time, " + strings.Join(candidates, ", ") + ". Of their requests, " + byFrequency(outcomes) + "."
}

// voteOutcome describes the outcome of a RequestVote.
func voteOutcome(k *model.Call) string {
	switch {
	case k.Handled < 0 && k.Reply == nil:
		return "did not arrive"
	case k.Reply == nil || !k.Arrived:
		return "got no reply"
	case k.Granted():
		return "were granted"
	case k.Reply.Term > k.Request.Term:
		return "were rejected with a higher term"
	case decode.LastEntry(k.Request).Less(k.Tail):
		return "were rejected by a server that had shown a newer entry"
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
