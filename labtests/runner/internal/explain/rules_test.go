package explain

import (
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/explain/service"
)

// example is a script that breaks a rule, and one that comes close.
type example struct{ rule, what, breaks, fine string }

// leads is server 0 elected in term 1 by server 1, on servers that tell.
const leads = `
	servers 3
	0 0 timer p0
	0 1 timer p1
	0 2 timer p2
	10 0 role candidate t1
	10 0 vote p0 t1
	10 0 persist t1 p0
	11 1 role follower t1
	11 1 vote p0 t1
	11 1 timer p0
	11 1 persist t1 p0
	12 0 role leader t1
	13 2 role follower t1
	13 2 timer p0
	13 2 persist t1
`

// seen is the same of servers that tell nothing.
const seen = `
	servers 3
	10 0>1 ask t1 : yes t1
	10 0>2 ask t1 : yes t1
	12 0>1 append t1 : yes t1
	12 0>2 append t1 : yes t1
`

// inPartC is the same in a test of the lab in which nobody takes snapshots: server 1
// has acknowledged three entries.
var inPartC = replace(seen, "servers 3", "- start TestPersist12C\n0 0 make\n0 1 make\n0 2 make") + `
	20 0>1 append t1 e3/1 : yes t1
	20 0>2 append t1 e3/1 : yes t1
	20 0 receive i1
	21 1 kill
	22 1 make
`

// refused is answers that tell server 0 of a higher term.
const refused = seen + `
	20 0>1 append t1 : no t5
	20 0>1 append t1 : no t5
	20 0>1 append t1 : no t5
`

func TestEachRule(t *testing.T) {
	covered := map[string]bool{"lock-held": true}                                  // see TestHeldLockIsTheHeadline
	for _, rule := range slices.Concat(service.Violations, service.Observations) { // see TestServiceFailuresAreExplained
		covered[rule.ID] = true
	}
	for _, ex := range slices.Concat(raftCauses, refinedCauses) {
		covered[ex.rule] = true
	}
	for _, ex := range stateCases {
		covered[ex.rule] = true
	}
	for _, ex := range examples() {
		covered[ex.rule] = true
		t.Run(ex.rule+"/"+ex.what, func(t *testing.T) {
			found := Of(parse(t, ex.breaks))
			is := func(f Finding) bool { return f.Rule.ID == ex.rule }
			at := slices.IndexFunc(found, is)
			if at < 0 {
				t.Fatalf("it is not found, but: %v", found)
			}
			if t.Log(found[at].Because); strings.Contains(found[at].Because, "%!") {
				t.Errorf("the format does not fit its arguments: %s", found[at].Because)
			}
			if at > 0 && !found[at].Suspicion {
				t.Errorf("found before it: %s: %s", found[0].Rule.ID, found[0].Because)
			}
			for _, f := range Of(parse(t, ex.fine)) {
				if !f.Suspicion || is(f) {
					t.Errorf("in the near miss: %s: %s", f.Rule.ID, f.Because)
				}
			}
		})
	}
	proofs, guesses := Rules()
	for _, rule := range append(proofs, guesses...) {
		if !covered[rule.ID] {
			t.Errorf("there is no example of %s", rule.ID)
		}
		for what, text := range map[string]string{"Title": rule.Title, "Section": rule.Section, "Says": rule.Says} {
			if text == "" {
				t.Errorf("%s has no %s", rule.ID, what)
			}
		}
		if !strings.HasSuffix(rule.Says, ".") {
			t.Errorf("%s: %q is no sentence", rule.ID, rule.Says)
		}
	}
}

func examples() []example {
	var all []example
	for _, group := range [][]example{elections, terms, logs, commits, applies, services, suspicions, symptomExamples} {
		all = append(all, group...)
	}
	return all
}

// replace is a script with one passage changed.
func replace(script string, oldNew ...string) string {
	return strings.NewReplacer(oldNew...).Replace(script)
}

var terms = []example{
	{"older-term", "tells: a vote",
		leads + `
		20 1 role follower t3
		21 1 vote p2 t2`,
		leads + `
		20 1 role follower t3
		21 1 vote p2 t3`},
	{"older-term", "tells: entries of a deposed leader",
		leads + `
		20 0 append p0 t1 i1/1 l1
		30 2 role candidate t2
		30 2 vote p2 t2
		31 1 role follower t2
		31 1 vote p2 t2
		32 2 role leader t2
		40 1 append p0 t2 i1/1 l1`,
		leads + `
		20 0 append p0 t1 i1/1 l1
		30 2 role candidate t2
		30 2 vote p2 t2
		31 1 role follower t2
		31 1 vote p2 t2
		32 2 role leader t2
		40 2 append p2 t2 i1/2 l1
		40 1 append p2 t2 i1/2 l1`},
	{"older-term", "tells: a heartbeat sets the timer",
		leads + `
		20 1 role follower t2
		21 0>1 #1 append t1
		21 0>1 #1 handle
		21 1 timer p0`,
		leads + `
		21 0>1 #1 append t1
		21 0>1 #1 handle
		21 1 timer p0
		21 1 role follower t2`},
	{"higher-term", "seen: answers",
		refused + `
		1900 0 state t1 leader`,
		refused + `
		900 0 state t1 leader // GetState may have been slow to return
		1900 0 state t5`},
	{"higher-term", "seen: unless they came late, and may have been thrown away",
		refused + `
		1900 0 state t1 leader`,
		seen + `
		20 0>1 append t1 : no t5
		20 0>1 append t1 : no t5
		20 0>1 #1 append t1
		20 0>1 #1 handle
		20 0>1 #1 no t5
		170 0>1 #1 return
		1900 0 state t1 leader`},
	{"higher-term", "seen: unless they wait for another one of their round",
		refused + `
		1900 0 state t1 leader`,
		seen + `
		19 0>2 #1 append t1
		20 0>1 append t1 : no t5
		20 0>1 append t1 : no t5
		20 0>1 append t1 : no t5
		1800 0>2 #1 return
		1900 0 state t1 leader`},
	{"older-term", "seen",
		seen + `
		20 2>1 ask t2 : yes t2
		30 0>1 append t1 : yes t2`,
		seen + `
		20 2>1 #1 ask t2
		20 2>1 #1 handle
		20 0>1 #2 append t1
		20 0>1 #2 handle
		21 2>1 #1 yes t2
		21 0>1 #2 yes t1 // its handler was first
		30 0>1 append t1 : no t2`},
	{"higher-term", "seen: answers, and Start",
		refused + `
		1900 0 propose ok t1 i1`,
		refused + `
		900 0 propose ok t1 i1`},
	{"higher-term", "tells",
		leads + `
		20 2>0 ask t2 : no t1`,
		leads + `
		20 2>0 #1 ask t2
		20 2>0 #1 handle
		20 0 role follower t2
		20 0 persist t2
		20 2>0 #1 no t2`},
	{"candidate-follows", "tells",
		leads + `
		20 2 role candidate t2
		20 2 persist t2
		20 0 vote p1 t2
		21 1>2 append t2 : yes t2`,
		leads + `
		20 2 role candidate t2
		20 0 vote p1 t2
		21 1>2 #1 append t2
		21 1>2 #1 handle
		21 2 role follower t2
		21 2 persist t2
		21 1>2 #1 yes t2
		22 2 role candidate t3`},
	{"term-falls", "tells, restarted",
		leads + `
		20 1 link p0 ok
		20 1 kill
		21 1 make ok`,
		leads + `
		20 1 link p0 ok
		20 1 role follower t7 // not durable, and nobody was told
		20 1 kill
		21 1 make t1
		21 1 make`},
	{"term-falls", "tells, restarted after it was cut off",
		leads + `
		20 1 link p0 ok
		20 1 role follower t7
		20 1 persist t7
		21 1 link p0
		22 1 kill
		23 1 make t1`,
		leads + `
		20 1 link p0 ok
		20 1 role follower t7
		21 1 link p0
		21 1 persist t7 // when what survives had been copied
		22 1 kill
		23 1 make t1`},
	{"term-falls", "seen, restarted: in an answer",
		seen + `
		20 2>1 ask t5 : no t5
		21 1 kill
		22 1 make
		23 0>1 ask t2 : yes t2`,
		seen + `
		20 2>1 ask t5 : no t5
		21 1 kill
		22 1 make
		23 0>1 ask t2 : no t5`},
	{"term-falls", "seen, restarted: as a candidate",
		seen + `
		20 2>1 ask t5 : no t5
		21 1 kill
		22 1 make
		23 1>0 #1 ask t2 L2`,
		seen + `
		20 2>1 ask t5 : no t5
		21 1 kill
		22 1 make
		23 1>0 #1 ask t2 L1
		24 1>0 #2 ask t6 L2`},
	{"term-falls", "seen: in GetState",
		seen + `
		20 2>1 ask t5 : no t5
		1900 1 state t2`,
		seen + `
		20 2>1 ask t5 : no t5
		21 1 state t2 // GetState may have been slow to return
		1900 1 state t5`},
	{"durable-answer", "term",
		leads + `
		20 2>1 #1 ask t2
		20 2>1 #1 handle
		20 1 role follower t2
		20 2>1 #1 no t2`,
		leads + `
		20 2>1 #1 ask t2
		20 2>1 #1 handle
		20 1 role follower t2
		20 1 persist t2
		20 2>1 #1 no t2`},
	{"durable-answer", "a vote",
		leads + `
		20 2>1 #1 ask t2
		20 2>1 #1 handle
		20 1 role follower t2
		20 1 vote p2 t2
		20 1 persist t2
		20 2>1 #1 yes t2`,
		leads + `
		20 2>1 #1 ask t2
		20 2>1 #1 handle
		20 1 role follower t2
		20 1 vote p2 t2
		20 1 persist t2 p2
		20 2>1 #1 yes t2`},
	{"durable-answer", "a vote, restarted",
		leads + `
		19 1 link p0 ok
		20 1 role follower t2
		20 1 persist t2
		20 1 link p0
		21 1 kill
		22 1 make t2
		23 2>1 #1 ask t2
		23 2>1 #1 handle
		23 1 vote p2 t2
		23 2>1 #1 yes t2`,
		leads + `
		19 1 link p0 ok
		20 1 role follower t2
		20 1 persist t2
		20 1 link p0
		20 1 vote p2 t2
		20 1 persist t2 p2 // as it is killed, and it may have come to that
		21 1 kill
		22 1 make t2
		23 2>1 #1 ask t2
		23 2>1 #1 handle
		23 2>1 #1 yes t2`},
	{"durable-answer", "entries",
		leads + `
		20 0 append p0 t1 i1/1 l2
		20 0>1 #1 append t1 e2/1
		21 0>1 #1 handle
		21 1 append p0 t1 i1/1 l2
		21 1 persist t1 i1/1
		22 0>1 #1 yes t1`,
		leads + `
		20 0 append p0 t1 i1/1 l2
		20 0>1 #1 append t1 e2/1
		21 0>1 #1 handle
		21 1 append p0 t1 i1/1 l2
		21 1 persist t1 i2/1
		22 0>1 #1 yes t1`},
	{"durable-log", "tells",
		leads + `
		19 1 link p0 ok
		20 1 append p0 t1 i1/1 l2
		21 1 persist t1 i2/1
		22 1 kill
		23 1 make t1 i1/1`,
		leads + `
		19 1 link p0 ok
		20 1 append p0 t1 i1/1 l2
		21 1 persist t1 i1/1
		22 1 kill
		23 1 make t1 i1/1`},
	{"durable-log", "seen: a leader's own entry",
		seen + `
		20 0 propose ok t1 i1
		21 0>1 append t1 e1/1 : yes t1
		22 0 receive i1
		30 0 kill
		31 0 make
		40 0>1 ask t2 L2 : no t2`,
		seen + `
		20 0 propose ok t1 i1
		21 0>1 append t1 e1/1 : yes t1
		21 0>2 append t1 e1/1 : yes t1 // it need not count itself
		22 0 receive i1
		30 0 kill
		31 0 make
		40 0>1 ask t2 L2 : no t2`},
	{"durable-log", "seen: it cannot have committed by what it refuses",
		inPartC + `
		23 0>1 append t1 i2/1 e1/1 c3 : no t1`,
		inPartC + `
		22 0>1 append t1 e3/1 c3 : yes t1
		23 0>1 append t1 i2/1 e1/1 c3 : no t1 // outdated, it says`},
	{"durable-log", "seen",
		seen + `
		20 0>1 append t1 e2/1 : yes t1
		21 1 kill
		22 1 make
		23 0>1 append t1 i2/1 : no t1`,
		seen + `
		20 0>1 #1 append t1 e2/1
		20 0>1 #1 handle
		20 0>1 #1 yes t1
		21 1 kill // and the answer has not arrived
		22 1 make
		23 0>1 append t1 i2/1 : no t1`},
}
