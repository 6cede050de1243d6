package explain

import (
	"slices"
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
