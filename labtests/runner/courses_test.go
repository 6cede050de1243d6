package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// otherCourse has no directory src, no persister in Make, other names for its files, and a test without a part.
func otherCourse(t *testing.T) *lab {
	const mine = "package raft\n\nimport (\n\t\"os\"\n\t\"testing\"\n)\n\nfunc TestMine(t *testing.T) { t.Fatal(\"it ran\") }\n\n" +
		"func init() {\n\tif _, err := os.Stat(\"settings/timeouts\"); err != nil {\n\t\tpanic(err)\n\t}\n}\n"
	const tests = "package raft\n\nimport \"testing\"\n\nfunc TestAgree2A(t *testing.T) {\n" +
		"\tcfg := make_config(t, 3, false, false)\n\tdefer cfg.cleanup()\n\tcfg.one(7, 3, true)\n}\n"
	return studentLab(t, 2018, func(src string) error {
		raft := filepath.Join(src, "raft")
		return errors.Join(
			edit(t, raft+"/api.go", "persister *Persister, applyCh", "applyCh", "storage{persister}", "storage{MakePersister()}"),
			edit(t, raft+"/config.go", "Make(ends, i, persister, ", "Make(ends, i, "),
			rename(raft, "config.go", "cluster_test.go"), os.Remove(raft+"/test_test.go"),
			writeAll(raft, "lab_test.go", tests, "mine_test.go", mine, "settings/timeouts", ""),
			rename(filepath.Dir(src), "src", "project2"))
	})
}

func TestLabOfAnotherCourse(t *testing.T) {
	t.Parallel()
	l := otherCourse(t)
	code, out, words := l.run(nil, "2A", "-virtual")
	if code != 0 || !strings.Contains(words, "are left out: TestMine.") || strings.Count(words, "\n") != 2 {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	if code, out, words := l.run(nil, "raft"); code != 1 || !strings.Contains(out, "it ran") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
	code, out, words = l.check("-run", "first-election|all-restart")
	if code != 0 || !strings.Contains(out, "2C (persistence) was not checked: this lab has no persister") || !strings.Contains(out, "ok\t2A:") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}

func TestCheckSaysThatItCannotCallSnapshot(t *testing.T) {
	t.Parallel()
	l := textbookLab(t, 2023, "", "")
	l.editRaft("snapshot.go", ") Snapshot(index int,", ") Snapshot(why string, index int,")
	l.editRaft("config.go", ".Snapshot(", `.Snapshot("full", `)
	code, out, words := l.check("2D", "-run", "snapshot-saved")
	if code != 1 || !strings.Contains(out, "2D (snapshots) was not checked: labrun cannot call Snapshot, which is a func(string, int") {
		t.Errorf("exit code %d\n%s%s", code, out, words)
	}
}
