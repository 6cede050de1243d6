package raft_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Only heartbeats show that the follower has the snapshot, and no entry follows it.
func TestTransferInAnIdleClusterEndsAlthoughItsReplyIsLost(t *testing.T) {
	runLedgers(t, 3, nil, func(c *ledgers) {
		leader, follower := c.roles()
		c.Crash(follower)
		time.Sleep(5 * time.Second)
		c.write(leader, 200)
		time.Sleep(5 * time.Second)
		last := c.Nodes[leader].State().LastIndex
		c.Start(follower)
		node := c.Nodes[follower]
		var lost atomic.Int32
		c.mu.Lock()
		c.intercept = func(_ uint64, _ []byte, done replyFunc, send func(replyFunc)) {
			hadSnapshot := node.State().SnapshotIndex == last
			send(func(reply []byte, err error) {
				if !hadSnapshot && node.State().SnapshotIndex == last {
					lost.Add(1)
					reply, err = nil, errors.New("the reply is lost")
				}
				done(reply, err)
			})
		}
		c.mu.Unlock()
		c.agree()
		time.Sleep(5 * time.Second)
		c.Crash(follower)
		time.Sleep(2 * time.Minute) // an unfinished transfer would be abandoned by now
		if lost.Load() == 0 || strings.Contains(c.Logs(), "transfer is abandoned") {
			c.Errorf("%d replies were lost, and the log is:\n%s", lost.Load(), c.Logs())
		}
	})
}
