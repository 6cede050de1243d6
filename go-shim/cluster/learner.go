package cluster

import (
	"errors"
	"fmt"

	"pontoon.dev/go-shim/internal/nodetypes"
	"pontoon.dev/go-shim/raft"
)

// These errors tell the operator of a server with Config.Learner what to do. They also serve pontoon-kv.
var (
	errInitOnLearner = fmt.Errorf("%w: this server has the learner option, so it cannot create a cluster: "+
		"run init on a server without that option, and this one then joins", raft.ErrConfig)
	errPromotedLearner = errors.New("this server was made a voter, so it will not start again with the learner option: " +
		"remove that option, or demote it with DemoteServer or RAFT DEMOTE")
)

// checkLearner rejects Config.Learner for a directory whose server would vote.
func (c *Config) checkLearner(info nodetypes.StorageInfo) error {
	if !c.Learner || !info.IsVoter {
		return nil
	}
	owner := "a voter"
	if info.IsOnlyVoter {
		owner = "its cluster's only voter, as after a restore or a recovery"
	}
	return fmt.Errorf("%w: this server has the learner option, but %s belongs to %s: start it without the option. "+
		"See docs/operations.md#add-a-read-replica", raft.ErrConfig, c.Dir, owner)
}

// warnOfPromotion returns a finding if an operator has given this learner a vote.
func (c *Config) warnOfPromotion(own raft.Member) error {
	if c.Learner && !own.Learner {
		return errPromotedLearner
	}
	return nil
}
