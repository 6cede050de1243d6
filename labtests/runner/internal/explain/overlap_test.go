package explain

import "testing"

// A handler takes effect at some moment between its start and its reply, and a goroutine may
// wait for long before it sends a request.
func TestSlowHandlersAndSendersAreNoViolation(t *testing.T) {
	const (
		// Server 1 has two entries of term 1. Server 2 leads term 2, and has committed another entry at index 2.
		twoLeaders = `
			servers 5
			10 0>1 ask t1 : yes t1
			10 0>2 ask t1 : yes t1
			20 0 propose ok t1 i1
			20 0>2 append t1 e1/1 : yes t1
			20 0 propose ok t1 i2
			20 0>1 append t1 e2/1 : yes t1
			400 2>3 ask t2 i1/1 : yes t2
			400 2>4 ask t2 i1/1 : yes t2
			401 2>3 append t2 i1/1 : no t2
			401 2 propose ok t2 i2
			402 2>3 append t2 e2/2 : yes t2
			402 2>4 append t2 e2/2 : yes t2
		`
		replaces = "2>1 #1 append t2 i1/1 e1/2\n500 2>1 #1 handle\n"
		old      = "500 0>1 #2 append t1 i2/1\n500 0>1 #2 handle\n"
		probe    = "500 2>1 #3 append t2 i2/2 c2\n500 2>1 #3 handle\n"
		accepted = "600 2>1 append t2 i2/2 : yes t2"
	)
	for name, script := range map[string]string{
		"the older term's handler runs first":                twoLeaders + "500 " + replaces + old + "500 0>1 #2 yes t1\n500 2>1 #1 yes t2\n" + accepted,
		"the older term's handler replies last":              twoLeaders + "500 " + replaces + old + "500 2>1 #1 yes t2\n500 0>1 #2 yes t1\n" + accepted,
		"an unreadable request overlaps":                     twoLeaders + "500 " + replace(replaces, "append", "append?") + old + "500 0>1 #2 yes t1\n500 2>1 #1 yes t2\n" + accepted,
		"a later request repairs the log first":              twoLeaders + probe + "501 2>1 append t2 i1/1 e1/2 : yes t2\n502 2>1 #3 yes t2",
		"the repaired entry is applied before the reply":     twoLeaders + probe + "501 2>1 append t2 i1/1 e1/2 : yes t2\n502 1 receive i1\n502 1 receive i2",
		"an unreadable request repairs the log":              twoLeaders + probe + "501 2>1 append? t2 : yes t2\n502 1 receive i1\n502 1 receive i2",
		"a vote request of an earlier election is sent late": seen + "1500 1>2 ask t5 : no t2\n2300 2>1 ask t2 : no t5",
	} {
		for _, f := range Of(parse(t, script)) {
			t.Errorf("%s: %s: %s", name, f.Rule.ID, f.Because)
		}
	}
}
