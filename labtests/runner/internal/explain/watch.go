package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

// watch looks at an event; the cluster is what it was just before.
type watch func(e step)

// check is a rule, and what watches over it in one test.
type check struct {
	rule  Rule
	begin func(c *cluster, report report) watch
}

// report says that e breaks the rule: whose events matter, why, and which
// earlier events show it.
type report func(e step, servers []int, witnesses []int, because string, args ...any)

// adjustment is an argument of a report that adapts the rule's texts to one finding.
type adjustment func(*Rule)

// advice replaces what the reader is told to check.
func advice(text string) adjustment { return func(r *Rule) { r.Check = text } }

// note is a suspicion, which looks at a whole test that failed.
type note struct {
	rule Rule
	look func(c *cluster, report report)
}

// reporter gives keep a finding for each report about a rule.
func (c *cluster) reporter(rule Rule, suspicion bool, keep func(e step, f Finding)) report {
	return func(e step, servers, witnesses []int, because string, args ...any) {
		slices.Sort(servers)
		rule := rule
		args = slices.DeleteFunc(args, func(arg any) bool {
			adjust, is := arg.(adjustment)
			if is {
				adjust(&rule)
			}
			return is
		})
		if because = fmt.Sprintf(because, args...); c.indexes.entries > 0 {
			because += " (This Raft's messages count indexes from 0; they are shown counting from 1.)"
		} else if c.indexes.exclusive {
			because += " (This Raft's leaderCommit is 1 for an empty log; it is read as the first index that is not committed.)"
		}
		if c.termsRaised {
			because += " (This Raft counts terms from 0; they are shown counting from 1.)"
		}
		keep(e, Finding{
			Rule: rule, At: e.at, Servers: slices.Compact(servers), Because: because,
			Context: witnesses, Suspicion: suspicion,
		})
	}
}

// Around is how far before and after a finding its context reaches, unless the
// reader asks for another.
const Around = 200 * time.Millisecond

// Limits of a context: events of each server beside the witnesses.
const (
	contextBefore = 8
	contextAfter  = 2
)

// context returns the witnesses, the event itself and what the servers did
// around it, in order.
func (c *cluster) context(f Finding) []int {
	events := c.t.Events
	chosen := map[int]bool{f.At: true}
	for _, at := range f.Context {
		if at >= 0 && at < len(events) {
			chosen[at] = true
		}
	}
	for _, id := range f.Servers {
		pick := func(from, by, most int) {
			for at := from; at >= c.begin && at < c.end && most > 0; at += by {
				e, counts := c.step(at)
				if !counts {
					continue
				}
				if gap := e.At - events[f.At].At; gap > Around || gap < -Around {
					break
				}
				if Owner(e.Event) == id && telling(e.Event, f.Servers) {
					chosen[e.at] = true
					most--
				}
			}
		}
		pick(f.At-1, -1, contextBefore)
		pick(f.At+1, 1, contextAfter)
	}
	var all []int
	for at := range chosen {
		all = append(all, at)
	}
	slices.Sort(all)
	return all
}

// telling leaves out what is said a hundred times a second, and what several
// servers say to others.
func telling(e *trace.Event, servers []int) bool {
	switch e.Kind {
	case trace.Handle, trace.Return, trace.TimerReset, trace.Alive, trace.Member, trace.Enter, trace.Leave, trace.Save:
		return false
	case trace.Propose:
		return e.Flag
	case trace.Send, trace.Reply, trace.Lost, trace.Link:
		return len(servers) < 2 || slices.Contains(servers, e.Server) && slices.Contains(servers, e.Peer)
	}
	return true
}

// sorted returns the servers of a set.
func sorted(set map[int]bool) []int { return slices.Sorted(maps.Keys(set)) }

// serverList writes a list of them: "servers 0, 1 and 4".
func serverList(ids []int) string {
	switch len(ids) {
	case 0:
		return "no server"
	case 1:
		return fmt.Sprintf("server %d", ids[0])
	}
	var b strings.Builder
	b.WriteString("servers ")
	for i, id := range ids {
		switch {
		case i == len(ids)-1:
			b.WriteString(" and ")
		case i > 0:
			b.WriteString(", ")
		}
		fmt.Fprint(&b, id)
	}
	return b.String()
}

// when is an event's time, as the reader sees it everywhere.
func (r *run) when(at int) string {
	if at < 0 {
		return "before"
	}
	return clock(r.t.Events[at].At)
}

func clock(d time.Duration) string { return fmt.Sprintf("%.4f s", d.Seconds()) }
