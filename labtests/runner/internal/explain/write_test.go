package explain

import (
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// What is printed is a text that can be read from top to bottom.
func TestWrite(t *testing.T) {
	tr := parse(t, leads+`
		20 0 append p0 t1 i1/1 l3
		20 0 persist t1 p0 i3/1
		21 0>1 #1 append t1 i0/0 e3/1
		21 0>2 #2 append t1 i0/0 e3/1
		21 0>1 #1 handle
		21 1 append p0 t1 i1/1 l3
		21 1 persist t1 p0 i3/1
		21 0>1 #1 yes t1
		21 0>1 #1 return
		21 0>2 #2 lost
		22 1 truncate p0 t1 i3/1 l3
		2300 1 apply i1/1
		- failure one(5)
		- end fail`)
	tr.Full = true
	var b strings.Builder
	Write(&b, tr, Of(tr))
	want := `TestScript failed at 2.3000 s: one(5).

The recording reached its size limit at 2.3000 s, before the test ended. Later events are missing.
Cause: A stale AppendEntries truncated the log (keep-matching), at 0.0220 s.

  What happened: Server 1 truncated its log from index 3 on, after a request from server 0. Both entries at
  that index have term 1, so there was no conflict.

          time  server 0                                        server 1
      0.0000 s  is started
      0.0000 s                                                  is started
      0.0100 s  is candidate in term 1
      0.0100 s  votes for itself in term 1
      0.0100 s  persists term 1, its vote for 0, log up to 0
                  (term 0)
      0.0110 s                                                  is follower in term 1
      0.0110 s                                                  votes for 0 in term 1 (lastLogIndex 0,
                                                                  lastLogTerm 0)
      0.0110 s                                                  persists term 1, its vote for 0, log up to 0
                                                                  (term 0)
      0.0120 s  is leader in term 1
      0.0200 s  appends indexes 1 to 3 of its own term 1
      0.0200 s  persists term 1, its vote for 0, log up to 3
                  (term 1)
      0.0210 s  to 1: AppendEntries, term 1, prevLogIndex 0,
                  prevLogTerm 0, indexes 1 to 3 (last term 1),
                  leaderCommit 0
      0.0210 s                                                  appends indexes 1 to 3 (term 1) from 0
      0.0210 s                                                  persists term 1, its vote for 0, log up to 3
                                                                  (term 1)
      0.0210 s                                                  replies to 0's AppendEntries: accepted, term 1
==>   0.0220 s                                                  truncates index 3 (term 1) because of 0

Rule: A follower deletes entries only if one of them conflicts with a new entry. See §5.3, Figure 2
(AppendEntries 3) of the paper.
Usual causes: labrun guide outdated-append

Also found:
  2.3000 s An uncommitted entry was applied (apply-committed): Server 1 applied index 1, but its commitIndex
  is 0.
`
	if got := b.String(); got != want {
		t.Errorf("got:\n%s", got)
	}
	b.Reset()
	if err := WriteView(&b, tr, Of(tr), View{Around: 2e6, Servers: []int{2}}); err != nil {
		t.Fatal(err)
	}
	if text := b.String(); !strings.Contains(text, "server 1 truncates index 3") || strings.Contains(text, "is candidate") {
		t.Errorf("around server 2:\n%s", text)
	}
}

// An older rule that did no harm is told as such.
func TestWriteHarmless(t *testing.T) {
	const twice = "servers 3\n15 1>2 ask t2 : yes t2\n15 0>2 ask t2 : yes t2\n16 1>2 append t2 : yes t2\n"
	for script, want := range map[string][]string{
		twice + "- failure I give up": {"Cause: The code panicked or exited", "\n\nAlso found, but not tied to this failure:\n  0.0150 s A server voted twice"},
		twice + "- end fail":          {"No explanation found.", "0.0150 s A server voted twice"},
	} {
		var b strings.Builder
		recorded := parse(t, script)
		Write(&b, recorded, Of(recorded))
		for _, want := range want {
			if !strings.Contains(b.String(), want) {
				t.Errorf("no %q in\n%s", want, b.String())
			}
		}
	}
}

// Who ended of itself says so, and the test what it finds.
func TestWordsOfFailures(t *testing.T) {
	for server, want := range map[int]string{trace.None: "the test reports: no", 1: "stops with an error: no"} {
		if got := phrase.Event(&trace.Event{Kind: trace.Failure, Server: server, Text: "no"}, nil); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// Why a test failed is said whenever it was found out, and only of that test.
func TestFailure(t *testing.T) {
	for script, want := range map[string]string{
		"servers 3\n30 0 state t1\n- failure no leader\n- end fail":           "TestScript failed at 0.0300 s: no leader.",
		"servers 3\n30 0 state t1\n- end fail\n50 0 kill\n- failure no entry": "TestScript failed at 0.0300 s: no entry.",
		"servers 3\n30 0 state t1\n- end fail":                                "TestScript failed at 0.0300 s.",
		"servers 3\n30 0 state t1\n- end fail\n- start Other\n- failure why":  "TestScript failed at 0.0300 s.",
		"servers 3\n30 0 state t1\n- end ok":                                  "",
		"servers 3\n30 0 died\n- end ok":                                      "",
		"servers 3\n30 0 died\n40 1 kill\n- failure no leader":                "TestScript failed at 0.0400 s: no leader.",
	} {
		if got := Failure(parse(t, script)); got != want {
			t.Errorf("%q, want %q, of\n%s", got, want, script)
		}
	}
}
