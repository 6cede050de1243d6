package storage_test

import (
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/storage"
)

// optionalGroup is a user's storage that has a Group only in some configurations.
type optionalGroup struct {
	*storage.Group
	memory raft.Storage
}

func (o optionalGroup) Load() (raft.Stored, error)     { return o.memory.Load() }
func (o optionalGroup) Save(change *raft.Change) error { return o.memory.Save(change) }
func (o optionalGroup) CheckFiles() error              { return nil }

type stateless struct{}

func (stateless) Apply(raft.Entry) any        { return nil }
func (stateless) Restore(raft.Snapshot) error { return nil }

func TestEmbeddedGroupMayStayNil(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, stateless{}, optionalGroup{memory: c.Stores[config.ID]}, c.Network.Endpoint(config.ID))
		}
		c.StartAll()
		if _, err := c.Leader().Propose(c.Context(), []byte("x")); err != nil {
			c.Fatal(err)
		}
	})
}
