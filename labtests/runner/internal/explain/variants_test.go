package explain

import "testing"

func TestRejectingEveryHeartbeatLosesNoEntry(t *testing.T) {
	const script = seen + `
		20 0>1 append t1 e1/1 : yes t1
		21 0>1 append t1 i1/1 : no t1
	`
	expect(t, parse(t, script), "ack-kept")
	expect(t, parse(t, replace(script, "append t1 : yes", "append t1 : no")), "")
}

func TestOldEntryOnEveryServerMayBeCommitted(t *testing.T) {
	const script = seen + `
		20 0>1 append t1 e1/1 : yes t1
		20 0>2 append t1 e1/1 : yes t1
		30 1>2 ask t2 i1/1 : yes t2
		31 1>2 append t2 i1/1 : yes t2
		32 1>0 append t2 i1/1 : yes t2
		40 1>2 append t2 i1/1 c1
	`
	expect(t, parse(t, script), "")
	expect(t, parse(t, replace(script, "32 1>0 append t2 i1/1 : yes t2", "")), "commit-current-term")
}
