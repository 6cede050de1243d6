package model

import "testing"

func TestCrashIsInTheServiceIfItsInnermostLineIs(t *testing.T) {
	for text, want := range map[string]bool{
		"fatal error: unlock at kvraft/server.go:9":                       true,
		"fatal error: unlock at kvraft/server.go:9 < kvraft/server.go:40": true,
		"panic: boom at raft/raft.go:7 < kvraft/server.go:40":             false,
	} {
		if got := inService.MatchString(text); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
