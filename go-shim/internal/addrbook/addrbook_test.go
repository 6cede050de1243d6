package addrbook

import (
	"maps"
	"testing"

	"pontoon.dev/go-shim/internal/core"
)

// Releases have written these bytes into logs and snapshots.
func TestMemberKeepsItsStoredForm(t *testing.T) {
	for _, c := range []struct {
		data       string
		wasDemoted bool
		want       string
	}{
		{"", false, "\x07\x03a:1"},
		{"x", false, "\x07\x07\x00data:x\x07\x03a:1"},
		{"x", true, "\x07\x11\x00data:\x00demoted:1x\x07\x03a:1"},
		{"\x00demoted:1", false, "\x07\x1a\x00data:\x00demoted:0\x00demoted:1\x07\x03a:1"},
	} {
		if got := AppendMember(nil, 7, "a:1", StoredData(c.data, c.wasDemoted)); string(got) != c.want {
			t.Errorf("data %q is encoded as %q, want %q", c.data, got, c.want)
		}
		tracker := NewTracker(1)
		tracker.Apply(2, []byte(c.want), &core.Membership{Learners: []uint64{7}})
		data, wasDemoted := tracker.Data(7)
		if tracker.Applied(7) != "a:1" || data != c.data || wasDemoted != c.wasDemoted {
			t.Errorf("%q is decoded as %q, %q, %v", c.want, tracker.Applied(7), data, wasDemoted)
		}
		if got := tracker.Encode(); string(got) != c.want {
			t.Errorf("a snapshot has %q, want %q", got, c.want)
		}
	}
}

func TestTruncatedAddressIsRejected(t *testing.T) {
	encoded := Book{7: "a:1"}.Encode()
	for size := 1; size < len(encoded); size++ {
		if (Book{}).Add(encoded[:size]) {
			t.Errorf("%q is accepted", encoded[:size])
		}
	}
}

func TestTransportLearnsOfEachChangeOnce(t *testing.T) {
	tracker := NewTracker(1)
	expect := func(want Book) {
		t.Helper()
		if got := tracker.TakeUpdates(); !maps.Equal(got, want) || tracker.HasUpdates() {
			t.Fatalf("the updates are %v, want %v and then none", got, want)
		}
	}
	tracker.Restore(5, Book{1: "self", 2: "b", 3: "c"}, Book{})
	expect(Book{2: "b", 3: "c"})
	tracker.Apply(6, nil, &core.Membership{Voters: []uint64{1, 2}})
	expect(Book{2: "b", 3: ""})
	expect(nil)

	version := tracker.Learn(nil, 2, "moved")
	tracker.MarkPublished()
	if tracker.IsPublished(version) {
		t.Error("an address counts as published before a batch has taken it")
	}
	expect(Book{2: "moved"})
	tracker.MarkPublished()
	if !tracker.IsPublished(version) {
		t.Error("an address does not count as published after its batch")
	}
}
