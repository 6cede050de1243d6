package explain

import (
	"fmt"
	"strings"
	"testing"
)

// serves is server 0 elected in term 1 by server 1, in a service of three voters.
var serves = replace(leads, "servers 3", "service 3")

// elects is server 0 of five that stands for election, and leads. As it knows, 0, 1 and 4
// are the new voters, and 2, 3 and 4 the old ones.
func elects(voters ...int) string {
	var b strings.Builder
	b.WriteString("service 5\n5 0 members i1 1 1 2 2 3\n10 0 role pre-candidate t0\n11 0 role candidate t1\n11 0 vote p0 t1\n11 0 persist t1 p0\n")
	for _, id := range voters {
		fmt.Fprintf(&b, "12 %[1]d role follower t1\n12 %[1]d vote p0 t1\n12 %[1]d timer p0\n12 %[1]d persist t1 p0\n", id)
	}
	return b.String() + "13 0 role leader t1"
}

// stores is an entry that server 0 leads with, and that others have on disk as well. As it
// knows, 0, 1 and 2 are voters, and 3 and 4 are learners.
func stores(others ...int) string {
	var b strings.Builder
	b.WriteString(elects(2, 4) + "\n20 0 members i2 1 1 1 4 4\n30 0 append p0 t1 i1/1 l1\n30 0 persist t1 p0 i1/1\n")
	for _, id := range others {
		fmt.Fprintf(&b, "31 %[1]d role follower t1\n31 %[1]d append p0 t1 i1/1 l1\n31 %[1]d persist t1 i1/1\n", id)
	}
	return b.String() + "32 0 commit leader i1/1"
}

// hears is server 1 that hears leader 0 every 100 ms, from one time to another.
func hears(from, to int) string {
	var b strings.Builder
	for at := from; at <= to; at += 100 {
		fmt.Fprintf(&b, "%d 1 timer p0\n%d 0 alive leader t1\n", at, at)
	}
	return b.String()
}

// takesOver is server 1 that misses its leader at 2000 ms, and leads from 3000 ms on.
const takesOver = `
	2000 1 timeout t1
	2000 1 role pre-candidate t1
	2990 1 role candidate t2
	2990 1 vote p1 t2
	2990 1 persist t2 p1
	2995 2 role follower t2
	2995 2 vote p1 t2
	2995 2 persist t2 p1
	3000 1 role leader t2
	3001 2 timer p1`

var services = []example{
	{"vote-majority", "of a service: new and old voters", elects(1, 4), elects(2, 4)},
	{"commit-majority", "of a service: learners do not count", stores(3, 4), stores(1)},
	{"commit-verified", "of a service: a follower may commit before its leader, once a majority has the entry",
		replace(stores(3), "0 commit leader", "3 commit follower"),
		replace(stores(1), "0 commit leader", "1 commit follower")},
	{"same-members", "as two servers tell",
		serves + "20 0 members i1 1 1 1 4\n21 1 members i1 1 1 1 1",
		serves + "20 0 members i1 1 1 1 4\n21 1 members i1 1 1 1 4\n22 1 members i2 1 1 1 1\n23 2 kill\n24 2 make t1 i0\n24 2 members i1 1 1 1 1"},
	{"leader-lost", "for two seconds",
		serves + hears(100, 1000) + takesOver,
		serves + hears(100, 2600) + replace(takesOver, "2000", "2700")},
}

// Whoever looks into a service wants to know why it had no leader.
func TestWhyThereWasNoLeader(t *testing.T) {
	for what, test := range map[string]struct{ script, want string }{
		"stopped":     {"1010 0 kill" + takesOver, "until then, and was stopped at 1.0100 s. Server 1 timed out first, at 2.0000 s. Server 1 is leader of term 2, and reached a majority at 3.0000 s."},
		"ended":       {"1010 0 died disk full" + takesOver, "and stopped with an error at 1.0100 s: disk full."},
		"killed":      {takesOver + "\n5000 0 make t1 i0", "Its last event is at 1.0000 s, with no record of a shutdown. It restarted at 5.0000 s."},
		"gone":        {takesOver, "Its last event is at 1.0000 s, with no record of a shutdown."},
		"slow disk":   {takesOver + "\n3500 0 persist t1 p0", "and recorded nothing until a write to its disk ended at 3.5000 s, after 2.5s."},
		"stands":      {takesOver + "\n3500 0 role follower t2", "and recorded nothing until 3.5000 s, for 2.5s."},
		"cut off":     {"1500 0 alive leader t1\n2000 0 role follower t1" + takesOver, "and stepped down at 2.0000 s, in the same term."},
		"no majority": {"1010 0 kill\n1011 2 kill\n2000 1 timeout t1\n2000 1 role pre-candidate t1\n3000 1 timeout t1", "Apart from the leader, only server 1 recorded events, and an election needs 2 of 3 voters. The recording ends without a leader."},
	} {
		found := Of(parse(t, serves+hears(100, 1000)+test.script))
		if last := len(found) - 1; last < 0 || found[last].Rule.ID != "leader-lost" || !strings.Contains(found[last].Because, test.want) {
			t.Errorf("%s: no %q in %v", what, test.want, found)
		}
	}
}
