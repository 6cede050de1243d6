package labtree

import "testing"

func TestNameOfDirectory(t *testing.T) {
	for text, want := range map[string]string{
		"kvraft1/rsm": "rsm", "./src/kvsrv1/lock/": "lock", "kvraft/": "kvraft", "src/raft1": "raft1",
		"": "", "2A": "2A", "rsm": "rsm", "./lab": "./lab", "../kvraft": "../kvraft", "other/src/raft": "other/src/raft",
	} {
		if got := NameOfDirectory(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
