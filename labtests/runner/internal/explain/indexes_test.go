package explain

import (
	"strings"
	"testing"
)

// from0 is a leader whose messages count from 0: it commits index 3 with one
// acknowledgement of three, if lost is "".
const from0 = `
	servers 3
	10 0>1 ask t1 i-1 : yes t1
	12 0>1 append t1 i-1 c-1 : yes t1
	20 0 propose ok t1 i1
	20 0 propose ok t1 i2
	21 0>1 append t1 i-1 e2/1 c-1 : yes t1
	22 0>1 append t1 i1/1 c1 : yes t1
	30 0 propose ok t1 i3
`

// placeholder is a leader that counts from 1, and whose entry at index 0 has term 1.
const placeholder = `
	servers 3
	10 0>1 ask t2 i0/1 : yes t2
	12 0>1 append t2 i0/1 : yes t2
	20 0 propose ok t2 i1
`

// A Raft may count from 0 in its messages. It is understood, or said that it is not.
func TestIndexes(t *testing.T) {
	for _, c := range []struct{ what, script, rule, says string }{
		{"all is well", from0 + `
			31 0>1 append t1 i1/1 e1/1 c1 : yes t1
			32 0>1 append t1 i2/1 c2 : yes t1
			33 1 receive i1
			33 1 receive i2
			33 1 receive i3`, "", ""},
		{"it commits too early", from0 + `
			31 0>1 append t1 i1/1 e1/1 c2 : yes t1`, "commit-majority", "leaderCommit 2 (meaning index 3)."},
		{"the commit index counts from 1", strings.ReplaceAll(from0, "c-1", "c0") + `
			31 0>1 append t1 i1/1 e1/1 c2 : yes t1
			32 0>1 append t1 i2/1 c3 : yes t1`, "", ""},
		{"snapshots end where the service said", from0 + `
			31 0>1 append t1 i1/1 e1/1 c1 : yes t1
			32 0 enter Snapshot i2
			33 0>2 install t1 i2/1 : yes t1
			34 2 receive snap i2
			35 2 receive i3`, "", ""},
		{"a snapshot is lost on its way to a server with one entry", from0 + `
			31 0>1 append t1 i1/1 e1/1 c1 : yes t1
			32 0 enter Snapshot i2
			33 0>2 install t1 i1/1
			40 2>1 ask t2 i0/1 : no t2`, "", ""},
		{"a request was prepared just before a snapshot", from0 + `
			31 0>1 append t1 i1/1 e1/1 c1 : yes t1
			32 0 enter Snapshot i2
			32 0>2 append t1 i0/1 e2/1 c1`, "", ""},
		{"-1 is an empty log, and it counts from 1", `
			servers 3
			10 0>1 ask t1 i-1 : yes t1
			20 0 propose ok t1 i1
			21 0>1 append t1 i-1 e1/1 : yes t1
			22 0>1 append t1 i1/1 c1 : yes t1
			23 0>1 append t1 i1/1 c2 : yes t1`, "commit-majority", "leaderCommit 2."},
		{"it has an entry of its own at 0, and Start counts like its messages", `
			servers 3
			10 0>1 ask t1 i-1 : yes t1
			12 0>1 append t1 i-1 e1/1 c-1 : yes t1
			20 0 propose ok t1 i1
			21 0>1 append t1 i0/1 e1/1 c0 : yes t1
			22 1 receive i1
			30 0 propose ok t1 i2
			31 0>1 append t1 i1/1 e1/1 c2`, "commit-majority", "leaderCommit 2 (meaning index 3)."},
		{"only lastLogIndex counts from 0", `
			servers 3
			10 0>1 ask t1 i-1 : yes t1
			20 0 propose ok t1 i1
			20 0 propose ok t1 i2
			21 0>1 append t1 e2/1 : yes t1
			21 0>2 append t1 e1/1 : yes t1
			30 0>1 ask t2 i1/1 : yes t2
			40 2>1 ask t3 i0/1 : yes t3`, "up-to-date-log", "lastLogIndex 0 (meaning index 1) and"},
		{"only leaderCommit counts from 0", `
			servers 3
			10 0>1 ask t1 : yes t1
			20 0 propose ok t1 i1
			20 0 propose ok t1 i2
			21 0>1 append t1 e2/1 c-1 : yes t1
			22 0>1 append t1 i2/1 c1 : yes t1
			23 1 receive i1
			23 1 receive i2`, "", ""},
		{"its placeholder entry has a term", placeholder + `
			21 0>1 append t2 i0/1 e1/2 : yes t2
			22 0>1 append t2 i1/2 c1 : yes t2
			23 1 receive i1`, "", ""},
		{"its placeholder entry has a term, and it commits too early", placeholder + `
			21 0>1 append t2 i0/1 e1/2 c1`, "commit-majority", "leaderCommit 1."},
		{"it counts from its snapshot", `
			servers 3
			10 0>1 ask t1 : yes t1
			20 0 propose ok t1 i1
			20 0 propose ok t1 i2
			21 0>1 append t1 e2/1 : yes t1
			22 0 enter Snapshot i2
			23 0>1 append t1 i0/1 c9 : yes t1`, "", "do not fit"},
	} {
		t.Run(c.what, func(t *testing.T) {
			tr := parse(t, c.script)
			found, text := Of(tr), strings.Builder{}
			Write(&text, tr, found)
			rule := ""
			if len(found) > 0 {
				rule = found[0].Rule.ID
			}
			if plain := strings.Join(strings.Fields(text.String()), " "); rule != c.rule || !strings.Contains(plain, c.says) || c.says == "" && strings.Contains(plain, "do not fit") {
				t.Errorf("%q is found, want %q that says %q:\n%s", rule, c.rule, c.says, &text)
			}
		})
	}
}
