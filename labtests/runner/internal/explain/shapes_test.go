package explain

import "time"

const (
	electedLeader = "servers 3; @ 0>1 ask t1 : yes t1; @ 0>1 append t1 : yes t1"
	noAgreement   = "- failure one(5) failed to reach agreement; - end fail"
	otherFailure  = "- failure something is wrong; - end fail"
)

var shapes = map[string]shape{
	"a burst between two heartbeats": {parts: []string{
		electedLeader, "@ 0 propose i$ t1 ok =c$", "@ 0>1 append t1 e%/1 : yes t1", "@ 0 receive i$ d$ =c$", "@ 0>1 append t1 i%/1 c% : yes t1",
	}},
	"a burst that no follower has": {want: "commit-majority", parts: []string{
		electedLeader, "@ 0 propose i$ t1 ok =c$; @ 0 receive i$ d$ =c$", "@ 0>1 append t1 e%/1 c% : yes t1", otherFailure,
	}},
	"a service that waits after a burst": {parts: []string{
		electedLeader, "@ 0 propose i$ t1 ok ={c$}", "@ 0>1 append t1 e%/1 : yes t1", "@ 0 receive i$ d$ ={c$}", "- failure the test did not end",
	}},
	"a service with gaps on applyCh": {want: "apply-order", parts: []string{
		electedLeader, "@ 0 propose i1 t1 ok ={c}; @ 0>1 append t1 e%0/1 : yes t1", "@ 0 receive i$0 d$ ={c$}", otherFailure,
	}},
	"many requests in flight": {want: "no-leader", parts: []string{
		electedLeader, "@ 0>1 #9$ append t1", "@ 0>1 #9$ handle", "@ 0>1 #9$ yes t1", "@ 0>1 #9$ return", otherFailure,
	}},
	"handlers that never return": {parts: []string{
		electedLeader, "@ 0 propose i$ t1 ok =c$; @ 0>2 #9$ append t1 i$-/1 e1/1 c$-; @ 0>2 #9$ handle; " +
			"@ 0>1 append t1 i$-/1 e1/1 : yes t1; @ 2 receive i$ d$ =c$",
	}},
	"many terms with late votes": {parts: []string{
		"servers 3", "@ 0>2 #9$ ask t$; @ 0>2 #9$ handle; @ 0>2 #9$ yes t$; @ 0>1 ask t$+ : yes t$+; @ 0>2 #9$ return; " +
			"@ 0>1 append t$+ : yes t$+", noAgreement,
	}},
	"many terms in replies without a term": {parts: []string{"servers 3", "@ 0>1 ask t$ : yes; @ 0>1 append t$ : yes"}},
	"many terms and a long log": {parts: []string{
		"service 1", "@ 0 role candidate t$; @ 0 vote p0 t$; @ 0 role leader t$; @ 0 append i$/$ l$ p0 t$; @ 0 persist i$/$ t$ p0; " +
			"@ 0 commit leader i$/$ l$-",
	}},
	"many restarts and a long log": {want: "leader-lost", parts: []string{
		"service 1", "@ 0 vote p0 t$; @ 0 role leader t$; @ 0 append i$/$ l$ p0 t$; @ 0 persist i$/$ t$ p0; " +
			"@ 0 commit leader i$/$ l$-; @ 0 kill; @ 0 make t$ i$/$",
	}},
	"huge batches": {parts: []string{
		"service 1; @ 0 vote p0 t1; @ 0 role leader t1", "@ 0 append i$-00001/1 l$00000 p0 t1; @ 0 persist i$00000/1 t1 p0; " +
			"@ 0 commit leader i$00000/1 l$-00000",
	}},
	"many truncations": {parts: []string{
		"service 3", "@ 1 role follower t$; @ 1 append i$/$ l$+ p0 t$; @ 1 persist i$+/$ t$; @ 1 truncate i$+/$ l$+ p0 t$",
	}},
	"many snapshots": {parts: []string{
		electedLeader, "@ 0 propose i$ t1 ok =c$; @ 0>1 append t1 i$-/1 e1/1 : yes t1; @ 0 receive i$ d$ =c$; " +
			"@ 0 enter Snapshot i$ l$; @ 0 leave Snapshot l$; " +
			"@ 0>2 install t1 i$/1 : yes t1; @ 2 receive snap i$", otherFailure,
	}},
	"many snapshots of a long log": {parts: []string{
		"service 1; @ 0 vote p0 t1; @ 0 role leader t1; @ 0 append i1/1 l% p0 t1; @ 0 persist i%/1 t1 p0; " +
			"@ 0 commit leader i%/1", "@ 0 apply i$/1; @ 0 snapshot i$/1",
	}},
	"heartbeats with an old commit": {parts: []string{
		"servers 3; @ 0>1 ask t2 : yes t2; @ 0>1 append t2 e1/1 : yes t2", "@ 0>1 append t2 i1/1 e$/2 : yes t2", "@ 0>2 append t2 c1 : no t2 // $",
	}},
	"many wrong votes": {want: "up-to-date-log", parts: []string{
		electedLeader + "; @ 0 propose i1 t1 ok =c; @ 0>1 append t1 e5/1 : yes t1; @ 1 set log 2", "@ 2>1 ask t$+ i1/1 : yes t$+",
	}},
	"a term that was lost in a restart": {want: "term-falls", parts: []string{
		"servers 3; @ 1>0 ask t9 : no t9; @ 2>0 ask t9 : no t9", "@ 0 set term 1$; @ 2 state t9", "@ 0 kill; " +
			"@ 0 make", "@ 1>0 ask t1 : no t2 // $", otherFailure,
	}},
	"entries that are applied again": {want: "apply-order", parts: []string{
		electedLeader + "; @ 0>1 append t1 e%/1 : yes t1", "@ 0 set applied $; @ 0 set commit $; @ 0 receive i$ d$; " +
			"@ 0 receive i$ d$", otherFailure,
	}},
	"commands at two indexes": {want: "append-once", parts: []string{
		electedLeader + "; @ 0>1 append t1 e%/1 : yes t1; @ 0 propose i1 t1 ok =c", "@ 0 receive i$ d1 =c", "@ 0 enter Start l$",
	}},
	"many tests": {want: "election-safety", parts: []string{"servers 3; @ 0 state leader t$; @ 1 state leader t$; " + otherFailure}},
	"all events of a long trace": {want: "vote-majority", around: time.Hour, parts: []string{
		electedLeader, "@ 0>1 #9$ append t1", "@ 0>1 #9$ handle", "@ 1 state leader t1",
	}},
}
