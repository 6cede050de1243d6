package explain

import "strings"

var suspicions = []example{
	{"same-timeouts", "seen", rivals(4, 2), rivals(2, 2)},
	{"same-timeouts", "seen: only if the candidates begin together", rivals(4, 2), rivals(4, 40)},
	{"same-timeouts", "seen: the requests arrive", rivals(4, 2), strings.ReplaceAll(rivals(4, 2), "handle", "lost")},
	{"no-leader", "seen",
		seen + `
		100 1>2 ask t2 i0/0 : no t5
		3000 2 state t5` + failed,
		seen + `
		100 1>2 ask t2 i0/0 : no t5
		1000 0>1 append t1 : no t2
		2000 0>1 append t1 : no t2
		3000 2 state t5` + failed},
	{"no-leader", "seen, although all may talk again",
		seen + `
		20 0 link p1
		20 1 link p0
		20 0 link p2
		20 2 link p0
		20 1 link p2
		20 2 link p1
		100 0 link p1 ok
		100 1 link p0 ok
		3000 2 state t1` + failed,
		seen + `
		20 0 link p1
		20 1 link p0
		20 0 link p2
		20 2 link p0
		20 1 link p2
		20 2 link p1
		100 0 link p1 ok // and not back
		3000 2 state t1` + failed},
	{"no-leader", "seen, of processes",
		seen + `
		100 1>2 ask t2 i0/0 : no t5
		3000 2 state t5` + failed,
		seen + `
		100 1>2 ask t2 i0/0 : no t5
		1500 0>1 #7 append t1 // of which nobody tells when it arrives
		1501 0>1 #7 no t2
		1501 0>1 #7 return
		3000 2 state t5` + failed},
	{"timer-held", "seen",
		seen + `
		20 0 kill
		100 1>2 ask t2 : no t2
		1100 1>2 ask t3 : no t3
		2100 1>2 ask t4 : no t4
		3000 2 state t5` + failed,
		seen + `
		20 0 kill
		100 1>2 ask t2 : no t2
		1100 1>2 ask t3 : no t3
		2000 2>1 ask t4 : yes t4
		2001 2>1 append t4 : yes t4
		2500 2 state t4` + failed},
	{"timer-held", "seen: one that tells has reasons of its own",
		seen + `
		20 0 kill
		100 1>2 ask t2 : no t2
		1100 1>2 ask t3 : no t3
		2100 1>2 ask t4 : no t4
		3000 2 state t5` + failed,
		leads + refusing(3) + failed},
	{"timer-held", "seen, with timeouts to compare with",
		waits + `
		1800 1>2 ask t7 : no t7
		2000 0>2 append t1 : no t7
		2200 2 state t7` + failed,
		waits + `
		2000 0 make
		2200 0>2 ask t8 : no t8
		2200 2 state t8` + failed}, // there was time enough to stand
	{"timer-held", "seen, and it stands in time",
		waits + `
		1800 1>2 ask t7 : no t7
		2100 1>2 ask t8 : no t8
		2300 2 state t8` + failed,
		waits + `
		1800 1>2 ask t7 : no t7
		1900 2>1 ask t8 : no t8
		2200 1>2 ask t9 : no t9
		2300 2 state t9` + failed},
	{"timer-held", "seen, and it has a leader",
		waits + `
		1800 1>2 ask t7 : no t7
		2100 1>2 ask t8 : no t8
		2300 2 state t8` + failed,
		waits + `
		1700 0 make
		1800 1>0 ask t7 : yes t7
		1800 1>2 ask t7 : no t7
		1900 1>2 append t7 i9/9 : no t7
		2100 1>2 ask t8 : no t8
		2300 2 state t8` + failed},
	{"timer-held", "seen, and nobody asks before he asks",
		waits + `
		1800 1>2 ask t7 : no t7
		2100 1>2 ask t8 : no t8
		2300 2 state t8` + failed,
		waits + `
		1800 1>2 ask t7 : no t7
		2000 2>1 trial
		2100 1>2 ask t8 : no t8
		2300 2 state t8` + failed},
	{"no-heartbeats", "seen",
		seen + `
		1500 1>2 ask t2 : yes t2
		1501 1>2 append t2 : yes t2` + failed,
		seen + `
		1400 0>1 append t1 : yes t1
		1500 1>2 ask t2 : yes t2
		1501 1>2 append t2 : yes t2` + failed},
	{"no-heartbeats", "seen, of one that has not been deposed",
		seen + `
		100 2 state t2
		1500 1>2 ask t3 : yes t3` + failed,
		seen + `
		100 2>0 ask t2 : no t2
		1500 1>2 ask t3 : yes t3` + failed},
	{"no-heartbeats", "seen, of one that has not heard that it is",
		seen + `
		100 0>2 append t1 : yes t1
		1500 1>2 ask t3 : yes t3` + failed,
		seen + `
		100 0>2 append t1 : no t2
		1500 1>2 ask t3 : yes t3` + failed},
	{"no-heartbeats", "seen, of one that has not been restarted",
		seen + `
		1500 1>2 ask t3 : yes t3` + failed,
		seen + `
		100 0 kill
		110 0 make
		1500 1>2 ask t3 : yes t3` + failed},
	{"vote-refused", "seen",
		seen + `
		20 0 kill
		1500 1>2 ask t2 : no t2
		1700 1>2 ask t3 : no t3
		1900 1>2 ask t4 : no t4` + failed,
		seen + `
		13 0>2 append t1 e1/1 : yes t1 // it has more
		20 0 kill
		1500 1>2 ask t2 : no t2
		1700 1>2 ask t3 : no t3
		1900 1>2 ask t4 : no t4` + failed},
	{"vote-refused", "seen: unless it is a candidate, too, or has just heard a leader",
		seen + `
		1500 1>2 ask t2 : no t2
		1700 1>2 ask t3 : no t3
		1900 1>2 ask t4 : no t4` + failed,
		seen + `
		900 0>2 append t1 : yes t1
		1500 1>2 ask t2 : no t2
		2700 1>2 ask t3 : no t3
		2701 2>1 ask t3 : no t3
		2900 1>2 ask t4 : no t4` + failed},
	{"votes-unused", "seen",
		seen + `
		20 0 kill
		300 1>2 ask t2 : yes t2
		600 1>2 ask t3 : yes t3
		900 1>2 ask t4 : yes t4` + failed,
		seen + `
		20 0 kill
		300 1>2 ask t2 : yes t2
		301 1>2 append t2 : yes t2
		600 1>2 ask t3 : yes t3
		700 1>2 ask t4 : yes t4` + failed},
	{"votes-unused", "seen: in time",
		seen + `
		20 0 kill
		300 1>2 ask t2 : yes t2
		600 1>2 ask t3 : yes t3
		900 1>2 ask t4 : yes t4` + failed,
		seen + `
		20 0 kill
		300 1>2 #8 ask t2
		300 1>2 #8 handle
		300 1>2 #8 yes t2
		550 1>2 #8 return
		600 1>2 ask t3 : yes t3
		700 1>2 ask t4 : yes t4` + failed},
	{"timer-early", "seen", hasty(50), hasty(290)},
	{"starts-behind", "seen",
		seen + `
		20 0>1 append t1 e2/1 : yes t1
		21 1 receive i1
		22 1 kill
		23 1 make
		24 1 receive i2` + failed,
		seen + `
		20 0>1 append t1 e2/1 : yes t1
		21 1 receive i1
		22 1 kill
		23 1 make
		24 1 receive i1
		24 1 receive i2` + failed},
	{"panic", "seen",
		seen + `
		30 0>1 #9 append t1 i7/1
		30 0>1 #9 handle
		- failure panic: runtime error: index out of range at raft/raft.go:64
		- end fail`,
		seen + `
		30 0>1 #9 append t1 i7/1
		30 0>1 #9 handle` + failed},
	{"panic", "seen: an index that is in a snapshot",
		seen + `
		29 1 enter Snapshot i9 l7
		29 1 leave Snapshot l7
		30 0>1 #9 append t1 i7/1
		30 0>1 #9 handle
		- failure panic: runtime error: index out of range [-2] at raft/raft.go:64`,
		seen + `
		29 1 enter Snapshot i9 l7
		29 1 leave Snapshot l7
		30 0>1 #9 append t1 i7/1
		30 0>1 #9 handle
		- failure panic: runtime error: index out of range [-2] at kvraft/server.go:64`},
	{"process-ends", "seen: a panic of another kind",
		seen + `
		30 1 make
		- failure panic: assignment to entry in nil map at kvraft/server.go:64`,
		seen + `
		30 1 make
		- failure the test has not ended after 10m0s of virtual time`},
	{"process-ends", "seen: an exit",
		seen + `
		30 0>1 #9 append t1 i7/1
		30 0>1 #9 handle
		- failure the log is too short`,
		seen + `
		30 0>1 #9 append t1 i7/1
		30 0>1 #9 handle
		- failure the log is too short
		- end fail`},
	{"starts-behind", "seen: a snapshot with nothing in it",
		seen + `
		20 0>1 install t1 i9/1 : yes t1
		21 1 receive snap i9 empty` + failed,
		seen + `
		20 0>1 install t1 i9/1 : yes t1
		21 1 receive snap i9` + failed},
	{"refused-again", "seen: without a pause", seen + strings.Repeat("20 0>1 append t1 i5/1 : no t1\n", 120) + failed, seen + strings.Repeat("20 0>1 append t1 : yes t1\n", 120) + failed},
	{"many-rpcs", "seen: without a pause", seen + strings.Repeat("20 0>1 append t1 : yes t1\n", 120) + failed, seen + strings.Repeat("20 0>1 append t1 : yes t1\n", 90) + failed},
	{"left-behind", "seen: all is refused",
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		600 0>2 append t1 i1/1 : no t1
		1000 0>2 append t1 i1/1 : no t1
		1400 0>2 append t1 i1/1 : no t1
		1900 0>2 append t1 i0/0 e1/1 : no t1` + failed,
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		600 0>2 append t1 i1/1 : no t1
		1000 0>2 append t1 i1/1 : no t1
		1400 0>2 append t1 i1/1 : no t1
		1900 0>2 append t1 i0/0 e1/1 : yes t1` + failed},
	{"same-timeouts", "seen: shortly before the failure", rivals(4, 2),
		strings.TrimSuffix(rivals(4, 2), "- failure expected one leader, got none\n- end fail") + "12000 1 state t9" + failed},
	{"same-timeouts", "seen: more often than not", rivals(4, 2),
		strings.TrimSuffix(rivals(4, 2), "- failure expected one leader, got none\n- end fail") + apart(5) + failed},
	{"no-leader", "seen: unless the network holds answers back",
		seen + `
		20 0 kill
		100 1>2 ask t2 : no t5
		3000 2 state t5` + failed,
		seen + `
		20 0 kill
		100 1>2 #9 ask t2
		100 1>2 #9 handle
		100 1>2 #9 yes t2
		900 1>2 #9 return
		3000 2 state t5` + failed},
	{"many-rpcs", "seen",
		seen + `
		1000 0 state t1
		- failure too many RPC calls: 900
		- end fail`,
		seen + failed},
	{"slow-backup", "seen", refusals(1), refusals(3)},
	{"slow-backup", "seen, and it is not over", seen + back(0, 2) + failed, seen + back() + failed},
	{"refused-again", "seen", refusals(0), refusals(1)},
	{"refused-again", "seen: not of a follower that is up to date",
		"servers 3\n10 0>1 ask t1 : yes t1\n20 0>1 append t1 e1/1 : yes t1\n" + strings.Repeat("1900 0>1 append t1 i2/1 : no t1\n", 8) + failed,
		"servers 3\n10 0>1 ask t1 : yes t1\n20 0>1 append t1 e2/1 : yes t1\n" + strings.Repeat("1900 0>1 append t1 i2/1 : no t1\n", 8) + failed},
	{"commit-stalled", "seen: not of a killed leader",
		seen + "20 0>1 append t1 e1/1 : yes t1\n1900 0>1 append t1 i1/1 : yes t1" + failed,
		seen + "20 0>1 append t1 e1/1 : yes t1\n21 0 kill" + failed},
	{"commit-stalled", "seen",
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0>2 append t1 e1/1 : yes t1
		22 0>1 append t1 i1/1 : yes t1
		1900 0>1 append t1 i1/1 : yes t1` + failed,
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0>2 append t1 e1/1 : yes t1
		22 0>1 append t1 i1/1 : yes t1
		1900 0>1 append t1 i1/1 c1 : yes t1` + failed},
	{"left-behind", "seen",
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0>2 #1 append t1 e1/1
		22 0>1 append t1 i1/1 c1 : yes t1
		500 0>2 append t1 c1 : yes t1
		1900 0>2 append t1 c1 : yes t1` + failed,
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0>2 #1 append t1 e1/1
		22 0>1 append t1 i1/1 c1 : yes t1
		500 0>2 append t1 c1 : yes t1
		1900 0>2 #2 append t1 c1 e1/1` + failed},
	{"apply-stalled", "seen",
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0 receive i1
		22 0>1 append t1 i1/1 c1 : yes t1
		1000 0>1 append t1 i1/1 c1 : yes t1
		1900 0>1 append t1 i1/1 c1 : yes t1` + failed,
		seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0 receive i1
		22 0>1 append t1 i1/1 c1 : yes t1
		1000 0>1 append t1 i1/1 c1 : yes t1
		1600 1 receive i1
		1900 0>1 append t1 i1/1 c1 : yes t1` + failed},
	{"call-stuck", "of the receiver, for long",
		seen + `
		20 0>1 append t1 e2/1 : yes t1
		21 0>1 append t1 i2/1 c2 : yes t1
		22 1 receive i1
		22 1 enter Snapshot i1 l7
		1900 0 state t1` + failed,
		seen + `
		20 0>1 append t1 e2/1 : yes t1
		21 0>1 append t1 i2/1 c2 : yes t1
		22 1 receive i1
		22 1 enter Snapshot i1 l7
		1000 1 leave Snapshot l7
		1000 1 receive i2
		1800 1 enter Snapshot i2 l8
		1900 0 state t1` + failed},
	{"call-stuck", "of the test",
		seen + `
		20 0 enter Start l7
		21 0 enter GetState l8
		1900 1 state t1` + failed,
		seen + `
		20 0 enter Start l7
		21 0 enter GetState l8
		22 0 propose ok t1 i1 l7
		22 0 state t1 l8
		1900 1 state t1` + failed},
	{"call-stuck", "of one that should end",
		seen + `
		20 0 kill
		20 0 enter Kill l7
		1900 1 state t1` + failed,
		seen + `
		20 0 enter GetState l7
		20 0 kill
		1900 1 state t1` + failed},
	{"apply-stalled", "seen: unless some entries are no commands",
		seen + `
		20 0 propose ok t1 i1
		20 0 propose ok t1 i2
		20 0>1 append t1 e2/1 : yes t1
		21 0 receive i1
		22 0>1 append t1 i2/1 c2 : yes t1
		1900 0>1 append t1 i2/1 c2 : yes t1` + failed,
		seen + `
		20 0 propose ok t1 i1
		20 0>1 append t1 e2/1 : yes t1
		21 0 receive i1
		22 0>1 append t1 i2/1 c2 : yes t1
		1900 0>1 append t1 i2/1 c2 : yes t1` + failed},
}
