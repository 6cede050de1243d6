package rsm_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
	"pontoon.dev/go-shim/rsm"
)

// countingLog is a user's wrapper of a node.
type countingLog struct {
	*raft.Node
	proposals int
}

func (l *countingLog) Propose(ctx context.Context, command []byte) (raft.Result, error) {
	l.proposals++
	return l.Node.Propose(ctx, command)
}

func wantOnlySubmit(c *rafttest.Cluster, r *rsm.RSM) {
	node, command := c.Leader(), []byte{4, 9} // without its first byte, it is a valid command
	_, proposeErr := node.Propose(c.Context(), command)
	_, _, startErr := node.Start(command)
	_, errs := node.ProposeAll(c.Context(), [][]byte{command})
	for call, err := range map[string]error{"Propose": proposeErr, "Start": startErr, "ProposeAll": errors.Join(errs...)} {
		if !errors.Is(err, raft.ErrConfig) || !strings.Contains(err.Error(), "Submit") {
			c.Errorf("%s: got %v, want an ErrConfig that names Submit", call, err)
		}
	}
	if sum, err := r.Submit(c.Context(), []byte{1}); err != nil || string(sum) != "\x01" {
		c.Errorf("Submit returns %v, %v", sum, err)
	}
}

func TestNodeOfAnRSMRejectsOtherCommands(t *testing.T) {
	run(t, false, func(c *cluster) { wantOnlySubmit(c.Cluster, c.replicas[c.Leader().State().ID]) })
}

func TestWrappedNodeOfAnRSMRejectsOtherCommands(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		var log countingLog
		r, err := rsm.New(&log, rsm.Config{Machine: &counter{}})
		if err != nil {
			c.Fatal(err)
		}
		c.New = func(config raft.Config) (*raft.Node, error) {
			log.Node, err = raft.New(config, r, c.Stores[1], c.Network.Endpoint(1))
			return log.Node, err
		}
		c.StartAll()
		if wantOnlySubmit(c, r); log.proposals != 1 {
			c.Errorf("the wrapper got %d commands", log.proposals)
		}
	})
}

// withOwnCommands is an FSM that passes only some commands to its RSM.
type withOwnCommands struct{ *rsm.RSM }

func (f withOwnCommands) Apply(entry raft.Entry) any {
	if string(entry.Command) == "own" {
		return "done"
	}
	return f.RSM.Apply(entry)
}

func TestFSMAroundAnRSMTakesItsOwnCommands(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		r, err := rsm.New(&countingLog{}, rsm.Config{Machine: &counter{}})
		if err != nil {
			c.Fatal(err)
		}
		c.New = func(config raft.Config) (*raft.Node, error) {
			return raft.New(config, withOwnCommands{r}, c.Stores[1], c.Network.Endpoint(1))
		}
		c.StartAll()
		if result, err := c.Leader().Propose(c.Context(), []byte("own")); err != nil || result.Value != "done" {
			c.Errorf("%+v, %v", result, err)
		}
	})
}
