package main

import (
	"io"
	"strings"
	"testing"
)

func TestSyncRowsAreDelayedOnRealServers(t *testing.T) {
	o := mustParse(t, "-systems pontoon -only ^sync2ms/(write1|leader|follower) -repeats 1 -duration 50ms service")
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil || len(d.Failures()) > 0 {
		t.Fatal(err, d.Failures())
	}
	one, slow, follower := d.Sections[0].Rows[0].Cells[0], d.Sections[0].Rows[1].Cells[0], d.Sections[1].Rows[0].Cells[0]
	if rate := one.Values["ops_per_s"]; rate <= 0 || rate > 500 {
		t.Errorf("one writer has %v writes per second, and its ceiling is 500", rate)
	}
	if usual, delay := one.Values[leaderSync.Key], slow.Values[leaderSync.Key]; usual < 2 || delay < 40 {
		t.Errorf("the leader's syncs take %v ms, and %v ms in the slow row", usual, delay)
	}
	if follower.Values[readLatency.Key] <= 0 || follower.Values[writeLatency.Key] < 2 {
		t.Errorf("the follower's row has %v", follower.Values)
	}
}

func TestWriteThatIsFasterThanASyncFailsTheRow(t *testing.T) {
	if err := new(cluster).checkDelays(t.Context(), 1.9); err == nil || !strings.Contains(err.Error(), "has not waited for a sync") {
		t.Errorf("got %v", err)
	}
}
