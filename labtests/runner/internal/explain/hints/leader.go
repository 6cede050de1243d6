package hints

import (
	"fmt"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var noLeader = Hint{
	finding.Rule{
		ID: "no-leader", Title: "No leader was elected for a long time", Section: "§5.2, §5.6",
		Says:  "A connected majority elects a leader within a few election timeouts.",
		Check: "Check the election timer, and the conditions for granting a vote.",
		Read:  finding.PageTimers,
	}, lookForLeader,
}

// leaderless is a time without a leader's message arriving anywhere, in which a
// majority could talk.
type leaderless struct {
	from, to model.Step
	servers  []int // that reach a majority
}

func (l leaderless) length() time.Duration {
	if l.to.Event == nil {
		return 0
	}
	return l.to.At - l.from.At
}

// longestLeaderless finds that before the failure; its length is 0 if nothing can be
// said.
func longestLeaderless(c *model.Cluster) leaderless {
	net := model.NewLinks(c)
	var now, longest leaderless
	open := false
	for e := range c.Steps {
		net.Update(e)
		changes := e.Kind == trace.Make || e.Kind == trace.Kill || e.Kind == trace.Link
		k := c.Calls[model.MessageID(e)]
		// Of a server that is a process, only its answers tell that it was reached.
		reached := e.Kind == trace.Handle || k != nil && e.Kind == trace.Reply && k.Handled < 0
		contact := reached && k != nil && decode.FromLeader(k.Request)
		if open {
			now.to = e
			if now.length() > longest.length() && c.IsRecent(e) {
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

func lookForLeader(c *model.Cluster, report model.Report) {
	neverAsked := c.LeaderRequests+c.VoteRequests == 0
	if c.Opaque && !neverAsked || neverAsked && (c.OpaqueVotes || c.Symptom != model.NoProgress) {
		return
	}
	l := longestLeaderless(c)
	if l.length() < model.MaxElectionTime {
		return
	}
	if neverAsked {
		report(l.from, l.servers, nil, "No server ever sent a RequestVote, although %s were running and connected for %s.", phrase.ServerList(l.servers), l.length().Round(time.Millisecond),
			finding.Advice("Does Make start a goroutine that begins an election when no leader has sent anything for a while?"),
			finding.Adjustment(func(r *finding.Rule) { r.Title = "No server started an election" }))
		return
	}
	tries, reasons := map[int]int{}, map[string]int{}
	var witnesses []int
	var asked []*model.Call
	for _, one := range c.Candidacies() {
		if one.Start.Pos < l.from.Pos || one.Start.Pos > l.to.Pos {
			continue
		}
		tries[one.Server]++
		if len(witnesses) < 6 {
			witnesses = append(witnesses, one.Start.Pos)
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
	because := "None of them started an election"
	if len(who) > 0 {
		because = "In that time, " + strings.Join(who, ", ") + ". Of their vote requests, " + byFrequency(reasons)
	}
	report(l.from, l.servers, witnesses, "For %s, from %s on, no server received a request from a leader, although %s were running and connected. %s.",
		l.length().Round(time.Millisecond), c.When(l.from.Pos), phrase.ServerList(l.servers), because)
}

// voteOutcome says what became of a vote request.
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

// byFrequency writes counted reasons, the most frequent first.
func byFrequency(reasons map[string]int) string {
	var parts []string
	for len(reasons) > 0 {
		best := ""
		for reason, n := range reasons {
			if best == "" || n > reasons[best] || n == reasons[best] && reason < best {
				best = reason
			}
		}
		parts = append(parts, fmt.Sprintf("%d %s", reasons[best], best))
		delete(reasons, best)
	}
	return strings.Join(parts, ", ")
}
