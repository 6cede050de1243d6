package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"
)

// task is a join or a removal on the leader, for one caller. It has no deadline, but ends when its
// request is not repeated.
type task struct {
	done   chan struct{} // closed when err is set
	err    error
	ctx    context.Context
	cancel context.CancelFunc
	expiry *time.Timer // calls cancel
}

var errInProgress = errors.New("the leader waits until the members have caught up: " +
	"if that lasts, check the members' health, their disks and the network between them")

// awaitChange starts the task for a request unless it is running, and waits briefly for its result.
func (s *Server) awaitChange(ctx context.Context, req request) error {
	t := s.renewTask(req)
	select {
	case <-t.done:
		t.cancel()
		return t.err
	case <-ctx.Done():
		t.cancel()
		return ctx.Err()
	case <-time.After(s.timeouts.reply):
		return cmp.Or(s.checkLeader(), errInProgress)
	}
}

// renewTask returns the task for a request, and gives its caller time to ask again.
func (s *Server) renewTask(req request) *task {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.tasks, func(_ request, t *task) bool { return t.ctx.Err() != nil })
	for earlier, t := range s.tasks {
		if earlier.Join != 0 && earlier.Join == req.JoinAsLearner {
			t.cancel() // the server has restarted, and no longer wants a vote
		}
	}
	limit := s.timeouts.reply + s.timeouts.absence
	if t := s.tasks[req]; t != nil {
		t.expiry.Reset(limit)
		return t
	}
	t := &task{done: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancel(s.ctx)
	t.expiry = time.AfterFunc(limit, t.cancel)
	s.tasks[req] = t
	go func() {
		defer close(t.done)
		t.err = s.change(t.ctx, req)
	}()
	return t
}
