package explain

import (
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"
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

Broken rule: An outdated AppendEntries cuts nothing (keep-matching; §5.3, Figure 2 (AppendEntries 3)), at
0.0220 s.

  A follower deletes entries only where one of the leader's entries conflicts with its own; a short or late
  message is no conflict.
  Server 1 cuts its log from index 3 on because of server 0, whose entry there is the same, of term 1: only a
  conflicting one may be cut.

          time  server 0                                        server 1
      0.0000 s  is started
      0.0000 s                                                  is started
      0.0100 s  is candidate in term 1
      0.0100 s  votes for itself in term 1
      0.0100 s  on stable storage: term 1, its vote for 0, log
                  up to 0 (term 0)
      0.0110 s                                                  is follower in term 1
      0.0110 s                                                  votes for 0 in term 1, whose log ends at 0
                                                                  (term 0)
      0.0110 s                                                  on stable storage: term 1, its vote for 0, log
                                                                  up to 0 (term 0)
      0.0120 s  is leader in term 1
      0.0200 s  appends indexes 1 to 3 of its own term 1
      0.0200 s  on stable storage: term 1, its vote for 0, log
                  up to 3 (term 1)
      0.0210 s  to 1: AppendEntries, term 1, after 0 (term 0),
                  indexes 1 to 3 (the last of term 1), commit 0
      0.0210 s                                                  appends indexes 1 to 3 (term 1) of 0
      0.0210 s                                                  on stable storage: term 1, its vote for 0, log
                                                                  up to 3 (term 1)
      0.0210 s                                                  answers 0's AppendEntries: yes, term 1
==>   0.0220 s                                                  cuts index 3 (term 1), because of 0

To read: §5.3, Figure 2 (AppendEntries 3) of the paper, and docs/guide/outdated-append.md.

Broken as well, later, and maybe because of that:
  2.3000 s Only committed entries are applied (apply-committed): Server 1 applies index 1, and its commit
  index is 0.
The recording stopped at its limit of size after 2.3000 s, with the test still going on: what came then is not
in it.
`
	if got := b.String(); got != want {
		t.Errorf("got:\n%s", got)
	}
	b.Reset()
	if err := WriteView(&b, tr, Of(tr), View{Around: 2e6, Servers: []int{2}}); err != nil {
		t.Fatal(err)
	}
	if text := b.String(); !strings.Contains(text, "server 1 cuts index 3") || strings.Contains(text, "is candidate") {
		t.Errorf("around server 2:\n%s", text)
	}
}

// An older rule that did no harm is told as such.
func TestWriteHarmless(t *testing.T) {
	const twice = "servers 3\n15 1>2 ask t2 : yes t2\n15 0>2 ask t2 : yes t2\n16 1>2 append t2 : yes t2\n"
	for script, want := range map[string][]string{
		twice + "- failure I give up": {"Why this test failed, it seems: The code ends the process", "\n\nBroken as well, but older, and harmless to this failure as far as can be seen:\n  0.0150 s One vote in a term"},
		twice + "- end fail":          {"Broken rule: One vote in a term", "  As far as can be seen the test did not fail because of that;"},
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
	for server, want := range map[int]string{trace.None: "the test finds: no", 1: "ends of itself: no"} {
		if got := Words(&trace.Event{Kind: trace.Failure, Server: server, Text: "no"}, nil); got != want {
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
