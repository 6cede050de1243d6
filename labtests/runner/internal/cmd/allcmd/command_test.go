package allcmd

import "testing"

func TestResultCountsChecksThatTimedOut(t *testing.T) {
	s := step{verdict: "ok"}
	if got := s.result(); got != "ok" {
		t.Errorf("got %q", got)
	}
	s.batch.CheckTimeouts = 1
	if got := s.result(); got != "ok (1 run passed only because the linearizability check timed out)" {
		t.Errorf("got %q", got)
	}
}
