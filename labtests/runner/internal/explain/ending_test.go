package explain

import (
	"testing"

	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/model"
)

func TestTimeLimitAfterAFailureIsNotAnExit(t *testing.T) {
	const heartbeat = "\n90 0>1 append t1 : yes t1"
	for _, c := range []struct {
		later, output string
		ended         bool
	}{
		{"", "panic: the test has not ended after 10m0s of virtual time", false},
		{"", "panic: test timed out after 10m0s", false},
		{heartbeat, "", false},
		{heartbeat, "panic: assignment to entry in nil map", true},
		{"", "", true},
	} {
		run := model.Runs(parse(t, seen+"- failure unexpected reply"+c.later))[0]
		run.Output = decode.ParseOutput(c.output)
		if run.ProcessEnded() != c.ended {
			t.Errorf("%+v: the ending is %v", c, run.Ending())
		}
	}
}
