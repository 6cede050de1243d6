package replace

import (
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// adapterFor returns the adapter for a service whose apply loop has this body.
func adapterFor(t *testing.T, year int, body string) string {
	t.Helper()
	f := &rewrite.Files{Name: "kvraft", Texts: map[string]string{"server.go": `package kvraft
import "6.824/raft"
func loop(rf *raft.Raft, applyCh chan raft.ApplyMsg) { for m := range applyCh { ` + body + ` } }
func inner(m raft.ApplyMsg) {}
`}}
	if strings.Contains(body, "handle(") {
		f.Texts["handle.go"] = "package kvraft\nimport \"6.824/raft\"\nfunc handle(m raft.ApplyMsg) { if m.SnapshotValid { println(m.Snapshot) } }\n"
	}
	text, err := Raft{}.adapter(withDeclarations(t, labtree.Tree{Year: year, Import: "6.824", Raft: t.TempDir()}), parse(f).wishes())
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestServiceThatSkipsSnapshotMessagesIsRecognised(t *testing.T) {
	const take = "if m.SnapshotValid { println(m.Snapshot) }"
	for body, ignores := range map[string]bool{
		"if !m.CommandValid { continue };" + take:                                                  true,
		"if m.CommandValid == false { println(); continue };" + take:                               true,
		"if rf == nil || !m.CommandValid { return };" + take:                                       true,
		"if m.CommandValid {" + take + "}":                                                         true,
		"if !m.CommandValid { } else " + take:                                                      true,
		"if !m.CommandValid { continue }; handle(m)":                                               true,
		"switch { case !m.CommandValid: case m.SnapshotValid: println(m.Snapshot) }":               true,
		take + "; if !m.CommandValid { continue }":                                                 false,
		"if !m.CommandValid {" + take + "; continue }; println(m.SnapshotValid)":                   false,
		"if !m.CommandValid && !m.SnapshotValid { continue };" + take:                              false,
		"if !m.CommandValid { println() };" + take:                                                 false,
		"if m.CommandValid { inner(m) } else " + take:                                              false,
		"if !m.CommandValid { handle(m); continue }; handle(m)":                                    false,
		"switch { case m.CommandValid: inner(m); case m.SnapshotValid: println(m.SnapshotIndex) }": false,
	} {
		if got := strings.Contains(adapterFor(t, 2023, body), "IgnoresSnapshots:"); got != ignores {
			t.Errorf("%s: ignores snapshots is %v", body, got)
		}
	}
}

// Until 2020 the lab does not say whether a snapshot message has CommandValid set.
func TestEarlyServiceGetsSnapshotsWhereItLooksForThem(t *testing.T) {
	for body, want := range map[string]string{
		"if !m.CommandValid { continue }; if m.IsSnapshot { println(m.Snapshot) }": "CommandValid: true,",
		"if !m.CommandValid { println(m.Snapshot) }":                               "CommandValid: m.CommandValid,",
	} {
		text := strings.Join(strings.Fields(adapterFor(t, 2020, body)), " ")
		if !strings.Contains(text, want) || strings.Contains(text, "IgnoresSnapshots:") {
			t.Errorf("%s: no %q in %s", body, want, text)
		}
	}
}

func TestGettersForTheServersIndex(t *testing.T) {
	for _, name := range []string{"GetId", "GetID", "ID", "Me", "GetMe", "MyId", "GetServerId", "PeerIndex", "WhoAmI"} {
		if text := adapterFor(t, 2023, "println(m.Command, rf."+name+"())"); !strings.Contains(text, ") "+name+"() int { return rf.me }") {
			t.Errorf("%s is missing from %s", name, text)
		}
	}
}
