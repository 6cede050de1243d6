package shardgrp

import (
	"bytes"
	"testing"
)

// FuzzStore executes a command on a restored store, which must then survive a snapshot.
func FuzzStore(f *testing.F) {
	seed := newStore(2)
	seed.execute([]byte{opPut, 1, 1, 'k', 0, 'v'})
	for _, command := range [][]byte{{opGet, 1, 1, 'k'}, {opFreeze, 1, 0, 1}, {opDelete, 1, 1}, append([]byte{opInstall, 2}, seed.snapshot()...)} {
		f.Add(seed.snapshot(), command)
	}
	f.Fuzz(func(t *testing.T, snapshot, command []byte) {
		s, err := restore(snapshot)
		if err != nil {
			return
		}
		s.execute(command)
		if again, err := restore(s.snapshot()); err != nil || !bytes.Equal(again.snapshot(), s.snapshot()) {
			t.Errorf("the store differs after a snapshot: %v", err)
		}
	})
}
