package hints

import (
	"slices"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
	"pontoon.dev/labrun/internal/explain/phrase"
)

var manyRPCs = finding.Rule{
	ID: "many-rpcs", Title: "Too many RPCs were sent", Section: "§5.2, §5.3",
	Says: "A leader sends heartbeats at a fixed interval, and entries only when a follower needs them.",
	Read: finding.PageBackingUp,
}

// A storm is this many identical requests within this time. In virtual time it may never end.
const (
	stormRequests = 100
	stormTime     = 100 * time.Millisecond
)

func findStorm(c *model.Cluster, report model.Report) {
	first, count := map[[2]int]model.Step{}, map[[2]int]int{} // by link
	for e := range c.History {
		if e.Kind != trace.Send || !decode.Readable(e.Message) || c.BeforeFailure(e.Pos) > model.TestWait {
			continue
		}
		link := [2]int{e.Server, e.Peer}
		if f := first[link]; f.Event == nil || e.At-f.At > stormTime || !decode.SameRequest(f.Message, e.Message) {
			first[link], count[link] = e, 0
		}
		if count[link]++; count[link] == stormRequests {
			report(first[link], link[:], []int{e.Pos},
				"Server %d sent server %d the same %s %d times in %v, from %s on.%s",
				e.Server, e.Peer, phrase.RequestName(e.Message), stormRequests, (e.At - first[link].At).Round(time.Microsecond), c.When(first[link].Pos),
				has(c.Value(e.Server, trace.StateNext, e.Pos, e.Peer)))
			return
		}
	}
}

func findTraffic(c *model.Cluster, report model.Report) {
	counts := map[string]int{}
	for e := range c.History {
		if e.Kind == trace.Send && e.Message != nil && decode.IsRaft(e.Message) {
			counts["of type "+phrase.RequestName(e.Message)]++
		}
	}
	if c.Symptom == model.TooManyRPCs && len(counts) > 0 {
		report(c.EventAt(c.FailedAt), nil, nil,
			"The requests in %v were: %s.", ms(c.BeforeFailure(c.Begin)), byFrequency(counts))
	}
}

var slowReplication = finding.Rule{
	ID: "slow-replication", Title: "New commands were sent long after Start returned", Section: "§5.3",
	Says: "A leader sends a new entry as soon as it has appended it.",
}

// slowSend is a delay between Start and AppendEntries that makes the speed tests fail.
const slowSend = 20 * time.Millisecond

func findSlowReplication(c *model.Cluster, report model.Report) {
	var delays []time.Duration
	var waiting, start, send model.Step
	for e := range c.Steps {
		switch {
		case e.Kind == trace.Propose && e.Flag:
			waiting = e
		case waiting.Event == nil || e.Server != waiting.Server:
		case e.SendsAsLeader() && decode.LastCovered(e.Message) >= waiting.Index:
			delays = append(delays, e.At-waiting.At)
			start, send, waiting = waiting, e, model.Step{}
		}
	}
	if slices.Sort(delays); len(delays) > 0 && delays[len(delays)/2] >= slowSend {
		report(send, []int{send.Server}, []int{start.Pos},
			"The leader sent a new entry %v after Start returned (median of %d commands).",
			delays[len(delays)/2].Round(time.Millisecond), len(delays))
	}
}
