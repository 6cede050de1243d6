package explain

import (
	"slices"
	"strings"
	"testing"
)

// restarted is server 0 that led, is started anew, and leads nothing then. What
// follows may be of its life before.
const restarted = seen + `
	20 0 propose ok t1 i1
	21 0>1 append t1 e1/1 : yes t1
	21 0>2 append t1 e1/1 : yes t1
	22 0 receive i1
	30 0 kill
	31 0 make
`

const elected = `
	1300 1>2 ask t2 i1/1 : yes t2
	1301 1>2 append t2 i1/1 : yes t2
	1301 1>0 append t2 i1/1 : no t2
	3000 1 state t2 leader
	- failure one(5) failed to reach agreement
	- end fail`

// A message that a killed server still sends, or handles, is not charged to its
// next life.
func TestLives(t *testing.T) {
	for _, c := range []struct{ what, script, rule string }{
		{"a heartbeat of its own", restarted + "40 0>1 #1 append t1 i1/1 c1 L2" + elected, "apply-stalled"},
		{"a heartbeat of its life before", restarted + "40 0>1 #1 append t1 i1/1 c1 L1" + elected, ""},
		{"a vote", restarted + `
			40 1>0 #1 ask t2
			41 1>0 #1 handle
			41 1>0 #1 yes t2
			42 2>0 ask t2 : yes t2`, "one-vote"},
		{"a vote of its life before", seen + `
			29 1>0 #1 ask t2
			30 0 kill
			31 0 make
			41 1>0 #1 handle
			41 1>0 #1 yes t2
			42 2>0 ask t2 : yes t2`, ""},
	} {
		found := Of(parse(t, c.script))
		if c.rule != "" && !slices.ContainsFunc(found, func(f Finding) bool { return f.Rule.ID == c.rule }) {
			t.Errorf("%s: %s is not found, but %v", c.what, c.rule, found)
		}
		for _, f := range found {
			if c.rule == "" && slices.Contains(f.Servers, 0) {
				t.Errorf("%s: %s", c.what, f.Because)
			}
		}
	}
}

func TestObservationsDoNotJoinIncarnations(t *testing.T) {
	const (
		restart  = "\n30 1 kill\n31 1 make\n"
		ignored  = "snapshot-not-delivered"
		negative = "\n- failure panic: runtime error: index out of range [-1] at raft/raft.go:64"
		lagging  = seen + `
			20 0>1 append t1 e10/1 : yes t1
			20 0>2 append t1 e1/1 : yes t1
			21 0 enter Snapshot i9 l1
			21 0 leave Snapshot l1
		`
		asks = "40 0 receive snap i9\n41 0 receive i10\n42 0>1 ask t2 i10/1 : no t2"
	)
	expected := func(index string) string {
		return failsWith("server 1 apply out of order, expected index " + index + ", got 10")
	}
	for name, test := range map[string]struct{ script, want, absent string }{
		"an earlier incarnation got the snapshot": {installed + restart + "40 1 receive i10" + expected("1"), "", ignored},
		"a restart follows the snapshot":          {replace(installed, "23 1 receive i10", restart+"40 1 receive i10") + expected("1"), "", ignored},
		"the entry is delivered again":            {installed + "\n24 1 receive i11\n25 1 receive i10" + expected("12"), "", ignored},
		"both incarnations got the snapshot": {installed + restart + "40 1 receive snap i9\n41 1 receive i10" + expected("1"),
			"(snapshot-not-delivered), at 0.0400 s", "at 0.0220 s"},
		"the leader still leads":          {lagging + "42 0>1 append t1 i10/1 : yes t1" + negative, "last acknowledgement from server 2", "restart"},
		"the leader has restarted":        {lagging + "30 0 kill\n31 0 make\n" + asks + negative, "(panic)", "last acknowledgement"},
		"a snapshot precedes the restart": {lagging + "30 0 kill\n31 0 make\n" + asks + negative, "Snapshot(9) had been called on it at 0.0210 s", "It has a snapshot"},
	} {
		var b strings.Builder
		recorded := parse(t, test.script)
		Write(&b, recorded, Of(recorded))
		if text := strings.Join(strings.Fields(b.String()), " "); !strings.Contains(text, test.want) || strings.Contains(text, test.absent) {
			t.Errorf("%s: want %q without %q in: %s", name, test.want, test.absent, text)
		}
	}
}
