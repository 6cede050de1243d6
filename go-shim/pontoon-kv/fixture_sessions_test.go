package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The fixture has a script's writes, and sessions in a snapshot, in the log after it and in a backup.
// The first two sessions have had a command, and the last two have not. Never rewrite it.
func TestFixtureKeepsItsSessionsAndTheWritesOfItsScript(t *testing.T) {
	t.Parallel()
	c, dirs := &cluster{T: t}, fixtureDirs(t, "sessions")
	root := filepath.Dir(dirs[0])
	list, err := os.ReadFile(filepath.Join(root, "sessions"))
	c.must(err)
	names := strings.Fields(string(list))

	backup, err := os.ReadFile(filepath.Join(root, "backup"))
	c.must(err)
	restored := filepath.Join(root, "restored")
	if output, err := runRestore(backup, restored); err != nil {
		t.Fatal(output)
	}
	db, _ := loadDatabase(t, restored)
	checkFixtureSessions(t, "backup", db, names)

	members := c.openStored(dirs)
	leader := c.awaitLeader(members)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, m := range members {
		c.must(m.Read(ctx))
		checkFixtureSessions(t, fmt.Sprint("server ", m.id), m.db, names)
	}
	if state := members[0].State(); state.SnapshotIndex == 0 {
		t.Errorf("the fixture must have a snapshot: %+v", state)
	}

	// Each command is sent twice. Only the unused sessions execute theirs, and only once.
	for i, command := range []string{"7 INCRBY counter 41", "1 INCR counter", "1 INCR counter", "1 INCR counter"} {
		for range 2 {
			_, err := leader.execute(parseLines("ONCE " + names[i] + " " + command))
			c.must(err)
		}
	}
	if replies, err := leader.execute(parseLines("GET counter")); err != nil || string(replies[0].data) != "44" {
		t.Errorf("the counter is %v (%v), want 44", replies, err)
	}
}

func checkFixtureSessions(t *testing.T, source string, db *database, names []string) {
	t.Helper()
	db.mu.RLock()
	defer db.mu.RUnlock()
	checkFixtureKeys(t, source, db)
	for i, want := range []string{":41\r\n", ":42\r\n", "-ERR", "-ERR"} {
		if last, isKnown := db.once.Peek(names[i]); !isKnown || !strings.HasPrefix(string(last.reply), want) {
			t.Errorf("%s: session %d is known: %v, and has %+v", source, i, isKnown, last)
		}
	}
}
