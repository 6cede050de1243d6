package explain

import (
	"fmt"
	"strings"
	"testing"
)

// rivals is rounds in which servers 1 and 2 stand for election, apart by so
// many ms, and server 0 has gone.
func rivals(rounds, apart int) string {
	var b strings.Builder
	b.WriteString(seen + "20 0 kill\n")
	for i := range rounds {
		at, term := 100+200*i, i+2
		fmt.Fprintf(&b, "%d 1>2 #%d ask t%d\n", at, 2*i+1, term)
		fmt.Fprintf(&b, "%d 2>1 #%d ask t%d\n", at+apart, 2*i+2, term)
		for _, end := range []string{"handle", "no t%[4]d", "return"} {
			fmt.Fprintf(&b, "%[1]d 1>2 #%[2]d "+end+"\n%[1]d 2>1 #%[3]d "+end+"\n", at+apart, 2*i+1, 2*i+2, term)
		}
	}
	b.WriteString("- failure expected one leader, got none\n- end fail")
	return strings.ReplaceAll(b.String(), "%!(EXTRA", "//")
}

// apart is more such rounds, in which the two are not together.
func apart(rounds int) string {
	var b strings.Builder
	for i := range rounds {
		at, term := 1000+200*i, 10+i
		fmt.Fprintf(&b, "%d 1>2 ask t%d : no t%d\n%d 2>1 ask t%d : no t%d\n", at, term, term, at+40, term, term)
	}
	return b.String()
}

// hasty is server 2 that stands for election so many ms after it has voted,
// three times, in a test in which timeouts of 300 ms are seen.
func hasty(after int) string {
	var b strings.Builder
	b.WriteString("servers 3\n20 0 kill\n")
	for i := range 5 {
		fmt.Fprintf(&b, "%d 1>2 #%d ask t%d\n", 300*(i+1), i+1, i+2)
	}
	for i := range 3 {
		at, term := 1800+300*i, 7+2*i
		fmt.Fprintf(&b, "%d 1>2 ask t%d : yes t%d\n%d 2>1 #%d ask t%d\n", at, term, term, at+after, 10+i, term+1)
	}
	return b.String() + failed
}

// refusing is server 2, which tells, as it refuses to vote once a second.
func refusing(times int) string {
	var b strings.Builder
	b.WriteString("20 0 kill\n")
	for i := range times {
		at, term := 100+1000*i, i+2
		fmt.Fprintf(&b, "%d 1 role candidate t%d\n%d 1 vote p1 t%d\n%d 1 persist t%d p1\n", at, term, at, term, at, term)
		fmt.Fprintf(&b, "%d 1>2 #%d ask t%d\n%d 1>2 #%d handle\n", at, i+1, term, at, i+1)
		fmt.Fprintf(&b, "%d 2 role follower t%d\n%d 2 persist t%d\n%d 1>2 #%d no t%d\n%d 1>2 #%d return\n", at, term, at, term, at, i+1, term, at, i+1)
	}
	return b.String() + "3000 2 state t4"
}

// refusals is a leader that goes back by so many entries at a time.
func refusals(by int) string {
	var b strings.Builder
	b.WriteString(seen + "20 0 propose ok t1 i1\n20 0 propose ok t1 i60\n21 0>1 #1 append t1 i60/1\n")
	for i := range 15 {
		fmt.Fprintf(&b, "%d 0>1 append t1 i%d/1 : no t1\n", 30+i, 59-by*i)
	}
	b.WriteString("- failure one(5) failed to reach agreement\n- end fail")
	return b.String()
}

// back is a leader of term 9 that goes back an entry at a time, with some of the
// others.
func back(followers ...int) string { return backEvery(10, followers...) }

// backEvery takes so many ms for each entry.
func backEvery(pace int, followers ...int) string {
	var b strings.Builder
	b.WriteString(`
		2000 0 make
		2001 1>0 ask t9 : yes t9
		2001 1>2 ask t9 : yes t9
		2002 1>0 append t9 i50/1 : no t9
		2002 1>2 append t9 i50/1 : no t9`)
	for i := range 15 {
		for _, follower := range followers {
			fmt.Fprintf(&b, "\n%d 1>%d append t9 i%d/1 : no t9", 2010+pace*i, follower, 49-i)
		}
	}
	return b.String()
}

// A slow repair counts only if it was still going on when the test failed.
func TestSlowBackupHasItsPlace(t *testing.T) {
	split := strings.TrimSuffix(rivals(4, 40), "- failure expected one leader, got none\n- end fail")
	done := "\n2500 1>0 append t9 i0/0 e1/9 : yes t9\n2500 1>2 append t9 i0/0 e1/9 : yes t9"
	overtaken := "\n2155 1>0 #99 append t9 i36/1\n2156 1>0 append t9 i34/1 : no t9\n2157 1>0 #99 handle\n2157 1>0 #99 no t9"
	for script, want := range map[string]string{
		split + back(0, 2) + overtaken + failed:                  "slow-backup",
		split + back(0, 2) + failed:                              "slow-backup",
		split + back(0, 2) + done + failed:                       "",
		split + back(0) + failed:                                 "slow-backup",
		split + backEvery(200, 0) + failed:                       "slow-backup left-behind", // a test may wait for all servers
		split + back(0, 2) + "\n9000 1 state t9 leader" + failed: "no-leader",
		seen + back(0) + failed:                                  "slow-backup",
	} {
		var got []string
		for _, f := range Of(parse(t, script)) {
			got = append(got, f.Rule.ID)
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s, want %s, of\n%s", got, want, script)
		}
	}
}

// What ended the test comes first, and what was broken before and did no harm last,
// marked with a minus.
func TestTheEndComesFirst(t *testing.T) {
	const (
		twice = `
			servers 3
			10 0>1 ask t1 : yes t1
			15 1>2 ask t2 : yes t2
			15 0>2 ask t2 : yes t2
			16 1>0 append t2 : yes t2
			16 1>2 append t2 : yes t2`
		both = `
			16 0>2 append t2 : yes t2`
		snapshot = `
			29 2 enter Snapshot i9 l7
			29 2 leave Snapshot l7`
		handles = `
			30 1>2 #9 append t2 i7/2
			30 1>2 #9 handle`
		outside = `
			- failure panic: runtime error: index out of range [-2] at raft/raft.go:64`
		isNil = `
			- failure panic: runtime error: invalid memory address or nil pointer dereference at kvraft/server.go:64`
		exits = `
			- failure I give up`
		behind = ` // server 2 says yes to an older term, and applies later commands
			17 0>2 append t1 : yes t2`
		later = `
			18 1 propose ok t2 i1
			18 1>0 append t2 e1/2 : yes t2
			18 1>2 append t2 e1/2 : yes t2
			19 1>2 append t2 i1/2 c1 : yes t2
			20 0 receive i1 d1
			20 1 receive i1 d1
			20 2 receive i1 d1`
		next = ` // a leader of a later term
			25 2>0 ask t3 : yes t3
			25 2>1 ask t3 : yes t3
			26 2>0 append t3 : yes t3
			26 2>1 append t3 : yes t3`
		notices = `
			17 2 died servers 0 and 1 both lead term 2`
		replaces = ` // server 2 takes an entry of an older term
			17 0>2 append t1 e1/1 : yes t2`
	)
	for script, want := range map[string]string{
		twice + handles + outside:                                 "panic one-vote-",
		twice + exits:                                             "process-ends one-vote-",
		twice + both + handles + outside:                          "panic one-vote election-safety",
		twice + both + snapshot + handles + outside:               "panic one-vote- election-safety-",
		twice + failed:                                            "one-vote-",
		twice + both + failed:                                     "one-vote election-safety",
		twice + behind + handles + outside:                        "panic older-term one-vote-",
		twice + behind + isNil:                                    "process-ends older-term one-vote-",
		twice + behind + later + isNil:                            "process-ends one-vote- older-term-",
		twice + behind + later + handles + outside:                "panic older-term one-vote-", // it may have done so again
		twice + "\n20 0 enter Start l7\n1900 1 state t2" + failed: "call-stuck one-vote-",
		// Who stops because of an impossible state tells of an effect.
		twice + both + next + failed:                               "one-vote- election-safety-",
		twice + both + notices + next + failed:                     "one-vote election-safety self-check",
		twice + both + next + exits:                                "process-ends one-vote- election-safety-",
		twice + both + next + exits + ": 2 leaders in term 2":      "one-vote election-safety",
		twice + both + next + exits + ": 2 leaders in term 3":      "process-ends one-vote- election-safety-",
		twice + replaces + later + exits:                           "process-ends one-vote- older-term-",
		twice + replaces + later + exits + ": entry 1 was another": "older-term one-vote-",
	} {
		var got []string
		for _, f := range Of(parse(t, script)) {
			id := f.Rule.ID
			if f.Harmless {
				id += "-"
			}
			got = append(got, id)
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s, want %s, of\n%s", got, want, script)
		}
	}
}

// A log that has an entry twice shows late, and explains what is found in it before.
func TestEntriesAppendedTwiceComeFirst(t *testing.T) {
	const (
		first = seen + `
			20 0 propose ok t1 i1
			20 0>1 append t1 e1/1 : yes t1`
		again = `
			20 0>1 append t1 e1/1 : yes t1`
		rest = `
			21 0>1 append t1 i2/1 e1/1 c1 : yes t1
			22 0 receive i1 d5
			23 1 receive i1 d5
			24 1 receive i2 d5`
	)
	for script, want := range map[string]string{first + again + rest: "append-once", first + rest: "consistency-check"} {
		if f := Of(parse(t, script+failed)); len(f) < 2 || f[0].Rule.ID != want {
			t.Errorf("not %s comes first, but %v", want, f)
		}
	}
}

// So does a log that an outdated message has cut: a server votes in good faith by what is
// left of it. A vote for who leads already does no harm in any case.
func TestCutLogsComeFirst(t *testing.T) {
	const (
		full = seen + `
			20 0>1 append t1 i0/0 e2/1 : yes t1
			20 0>2 append t1 i0/0 e1/1 : yes t1`
		outdated = `
			21 0>1 append t1 : yes t1`
		late = `
			30 0>1 ask t1 : yes t1`
		elects = `
			30 2>1 ask t2 i1/1 : yes t2
			31 2>0 append t2 i1/1 e2/2 : yes t2`
		again = `
			32 2>0 append t2 i1/1 : yes t2
			33 2>0 append t2 i3/2 e1/2 : no t2`
	)
	for script, want := range map[string]string{
		full + late + elects:             "up-to-date-log",
		full + elects + again:            "up-to-date-log",
		full + outdated + elects + again: "keep-matching",
		full + late + outdated + `
			31 0>1 append t1 i2/1 e1/1 : no t1`: "keep-matching",
	} {
		if f := Of(parse(t, script+failed)); len(f) < 1 || f[0].Rule.ID != want {
			t.Errorf("not %s comes first, but %v", want, f)
		}
	}
}

// A rule that was broken before without harm is told of where it led to the failure.
func TestTheHarmfulTimeIsTold(t *testing.T) {
	const script = `
		servers 3
		15 1>2 ask t2 : yes t2
		15 0>2 ask t2 : yes t2
		16 1>2 append t2 : yes t2
		25 1>2 ask t5 : yes t5
		25 0>2 ask t5 : yes t5
		26 1>2 append t5 : yes t5
		26 0>2 append t5 : yes t5
		27 2 died two leaders in term 5
		35 1>0 ask t6 : yes t6
		36 1>0 append t6 : yes t6`
	for ended, term := range map[string]string{failed: "in term 5", "\n- end ok": "in term 2"} {
		if f := Of(parse(t, script+ended))[0]; f.Rule.ID != "one-vote" || !strings.Contains(f.Because, term) {
			t.Errorf("%s: %s, want one-vote %s", f.Rule.ID, f.Because, term)
		}
	}
}

// waits is server 2 after its start at 1200 ms, in a test in which timeouts of
// 300 ms are seen.
const waits = seen + `
	20 0 kill
	300 1>2 #1 ask t2
	600 1>2 #2 ask t3
	900 1>2 #3 ask t4
	1200 1>2 #4 ask t5
	1200 2 kill
	1200 2 make
	1500 1>2 ask t6 : no t6`

const failed = "\n- failure one(5) failed to reach agreement\n- end fail"
