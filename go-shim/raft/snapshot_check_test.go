package raft_test

import (
	"os"
	"testing"
	"testing/synctest"

	"pontoon.dev/go-shim/raft"
)

func TestTakeSnapshotReplacesAnUnusableFile(t *testing.T) {
	for name, damage := range map[string]func(path string) error{
		"missing":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 1) },
	} {
		withSoloServer(t, &steeredSaver{}, func(s *soloServer) {
			index := s.write(100)
			synctest.Wait()
			s.takeSnapshot(index)
			path, _ := raft.CheckSnapshot(s.store, s.dir)
			if err := damage(path); err != nil {
				s.t.Fatal(err)
			}
			_, err := s.TakeSnapshot(s.t.Context())
			if _, checked := raft.CheckSnapshot(s.store, s.dir); err != nil || checked != nil {
				t.Errorf("%s: TakeSnapshot returns %v, and CheckSnapshot %v", name, err, checked)
			}
		})
	}
}
