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

func TestOtherErrorOfTheRuntimeIsNotAboutAnIndex(t *testing.T) {
	for text, want := range map[string]bool{
		"panic: runtime error: slice bounds out of range [:7]": true,
		"panic: no entry 7": true,
		"panic: runtime error: invalid memory address or nil pointer dereference": false,
		"panic: assignment to entry in nil map":                                   false,
		"panic: send on closed channel":                                           false,
		"fatal error: concurrent map writes":                                      false,
	} {
		if got := MayBeAboutAnIndex(text); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
