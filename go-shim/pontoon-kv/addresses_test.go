package main

import (
	"testing"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

// A restarted server has the old addresses until it has applied the move again.
func TestOldAddressStaysHiddenWhenTheLogHasTheNewOne(t *testing.T) {
	members := []raft.Member{{ID: 1, Address: "new:1,new:2"}, {ID: 2, Address: "new:3,new:4"}}
	o, log, link := &options{id: 2, address: members[1].Address, members: members}, &storage.Memory{}, &network{}
	o.data = datadir.Dir(t.TempDir())
	o.opened = o.data.Pin()
	if err := raft.Bootstrap(log, members...); err != nil {
		t.Fatal(err)
	}
	if err := o.writeMoveFile([]string{"1=old:1,old:2"}); err != nil {
		t.Fatal(err)
	}
	if _, err := o.planMove(log, link); err != nil {
		t.Fatal(err)
	}
	old := raft.Member{ID: 1, Address: "old:1,old:2"}
	if got := link.shown(old, 0); got != members[0].Address {
		t.Errorf("server 1 is shown at %q", got)
	}
	if shown, dialed := link.shown(old, 2), link.current(1, old.Address); shown != old.Address || dialed != old.Address {
		t.Errorf("after a later move back, server 1 is shown at %q and dialed at %q", shown, dialed)
	}
}
