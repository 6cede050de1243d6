package explain

import (
	"strings"
	"testing"
)

func failsWith(text string) string { return "\n- failure " + text + "\n- end fail" }

var symptomExamples = []example{
	{"log-not-compacted", "Snapshot keeps the log",
		seen + "20 0 enter Snapshot i49 l1\n20 0 leave Snapshot l1" + failsWith("Log size too large"),
		seen + "20 0 enter Snapshot i49 l1\n20 0 leave Snapshot l1" + failed},
	{"slow-replication", "Start waits for the heartbeat",
		seen + "20 0 propose ok t1 i1\n110 0>1 append t1 e1/1 : yes t1" + failsWith("Operations completed too slowly"),
		seen + "20 0 propose ok t1 i1\n21 0>1 append t1 e1/1 : yes t1" + failsWith("Operations completed too slowly")},
	{"snapshot-not-delivered", "CondInstallSnapshot returns false",
		installed + failsWith("server 1 apply out of order, expected index 1, got 10"), installed + failed},
	{"higher-term", "a rejected vote request leaves the term unchanged",
		seen + "1500 1>2 ask t5 : no t1\n1700 2>1 ask t2 : no t5",
		seen + "1500 1>2 ask t5 : no t1 // Term is set before the update\n1700 2>1 ask t6 : no t6"},
	{"timer-early", "while its log is being repaired",
		seen + repair + "350 1>2 ask t2 : yes t2" + failed, seen + repair + "700 1>2 ask t2 : yes t2" + failed},
}

const repair = "100 0>1 append t1 i9/1 : no t1\n200 0>1 append t1 i8/1 : no t1\n300 0>1 append t1 i7/1 : no t1\n"

const installed = seen + "20 0>1 install t1 i9/1 : yes t1\n21 0>1 append t1 i9/1 e1/1 c9 : yes t1\n22 1 receive snap i9\n23 1 receive i10"

func TestHeadlineIsTheCauseOfThisFailure(t *testing.T) {
	const (
		unusedVotes = "servers 3\n100 1>2 ask t1 : yes t1\n400 1>2 ask t2 : yes t2\n700 0>1 ask t3 : yes t3\n701 0>1 append t3 : yes t3\n"
		lateReply   = `
			710 0>1 #1 append t3 e1/3
			710 0>1 #1 handle
			710 0>1 #1 yes t3
			711 0>1 append t3 e2/3 : yes t3
			712 0>1 #1 return
			3000 0>1 append t3 i2/3 : yes t3`
		reapplied = seen + "20 0>1 append t1 e1/1 : yes t1\n21 0 receive i1 d1\n22 0 receive i1 d1\n"
		panics    = "30 0>1 #9 append t1\n30 0>1 #9 handle\n- failure panic: runtime error: index out of range [-1] at raft/raft.go:64"
	)
	for name, test := range map[string]struct{ script, want, absent string }{
		"a later term had a leader": {unusedVotes + lateReply + failed, "A reply from server 1 for only index 1 arrived late", "votes-unused"},
		"the test ignores a repeat": {reapplied + "1500 1>2 ask t5 : no t1\n1700 2>1 ask t2 : no t5" + failed, "Cause: A server asked for votes in a term no higher", ""},
		"only a harmless finding":   {reapplied + failed, "No explanation found.", "Cause:"},
		"the log is too large":      {reapplied + "23 0 enter Snapshot i1 l1\n23 0 leave Snapshot l1\n100 0>1 ask t2 : yes t2" + failsWith("Log size too large"), "Observation: The persisted state stayed large", "Cause:"},
		"no election at all":        {seen + "20 2>1 append t2 : yes t2" + failed, "never asked for votes in that term", "vote count"},
		"a negative index":          {seen + panics, "guide backing-up", "snapshot"},
		"a snapshot was only sent":  {seen + "29 0>1 install t1 i9/1 : yes t1\n" + panics, "guide snapshot-meets-append", "nextIndex"},
		"an index below a snapshot": {seen + "29 1 enter Snapshot i9 l7\n29 1 leave Snapshot l7\n" + panics, "guide snapshot-meets-append", "nextIndex"},
	} {
		var b strings.Builder
		recorded := parse(t, test.script)
		Write(&b, recorded, Of(recorded))
		if text := strings.Join(strings.Fields(b.String()), " "); !strings.Contains(text, test.want) || test.absent != "" && strings.Contains(text, test.absent) {
			t.Errorf("%s: want %q without %q in: %s", name, test.want, test.absent, text)
		}
	}
}
