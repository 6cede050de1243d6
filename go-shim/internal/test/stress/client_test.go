package stress

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
)

var tooLarge = make([]byte, 32*mib+1)

// countdown is a context that ends when it is examined for the nth time, so that it can end at any step of a call.
type countdown struct {
	context.Context
	cancel context.CancelFunc
	left   atomic.Int64
}

func (c *countdown) step() context.Context {
	if c.left.Add(-1) == 0 {
		c.cancel()
	}
	return c.Context
}

func (c *countdown) Err() error            { return c.step().Err() }
func (c *countdown) Done() <-chan struct{} { return c.step().Done() }

// client makes one call at a time, until the faults are over.
type client struct {
	*cluster
	random          *rand.Rand
	sizeClass       int
	session, serial uint64
}

// context ends at a random moment, at the node's next change of the leader, or never.
func (c *client) context(node *raft.Node) (context.Context, context.CancelFunc) {
	r := c.random
	switch r.IntN(10) {
	case 0:
		return context.WithTimeout(context.Background(), within(r, 20*time.Millisecond))
	case 1:
		return context.WithTimeout(context.Background(), within(r, 300*time.Millisecond).Round(time.Millisecond))
	case 2, 3:
		return context.WithTimeout(context.Background(), within(r, 4*time.Second))
	case 4:
		ctx, cancel := context.WithCancel(context.Background())
		events := node.Subscribe(ctx)
		go func() {
			<-events
			<-events
			cancel()
		}()
		return ctx, cancel
	case 8, 9:
		ctx := &countdown{}
		ctx.Context, ctx.cancel = context.WithCancel(context.Background())
		ctx.left.Store(2 + r.Int64N(10))
		return ctx, ctx.cancel
	}
	return context.WithCancel(context.Background())
}

func (c *client) size(class int) int {
	switch r := c.random; {
	case class == 0:
		return 8 + r.IntN(2*kib)
	case class == 1:
		return 15*kib + r.IntN(20*kib) // around the sizes from which a command counts as long, and is not copied
	case r.IntN(40) == 0:
		return 8 + r.IntN(8*c.longBytes)
	default:
		return 8 + r.IntN(c.longBytes)
	}
}

func (c *client) newCommand(class int) (id uint64, command []byte) {
	id = c.lastID.Add(1)
	return id, fill(make([]byte, c.size(class)), id)
}

// pick prefers the leader.
func (c *client) pick() server {
	if leader := c.leader(); leader != 0 && c.random.IntN(3) > 0 {
		return c.server(leader)
	}
	return c.server(c.anyID(c.random))
}

func (c *client) run() {
	for !c.isOver.Load() {
		c.calls.Add(1)
		err := c.call()
		c.calls.Add(-1)
		if err != nil {
			time.Sleep(within(c.random, 600*time.Millisecond))
		}
		time.Sleep(within(c.random, 60*time.Millisecond))
	}
}

func (c *client) call() (err error) {
	if c.session != 0 {
		c.submitOnce()
		return nil
	}
	at := c.pick()
	ctx, cancel := c.context(at.node)
	defer cancel()
	switch choice := c.random.IntN(10); {
	case c.usesRSM:
		c.session, _ = at.rsm.Open(ctx)
		return nil
	case choice == 0:
		return c.start(at.node)
	case choice <= 2:
		return c.proposeAll(ctx, at.node)
	}
	id, command := c.newCommand(c.sizeClass)
	result, err := at.node.Propose(ctx, command)
	overwrite(command)
	c.history.noteOutcome(id, result, err)
	return err
}

// submitOnce repeats one command at any servers, and sometimes gives up.
func (c *client) submitOnce() {
	id, command := c.newCommand(c.sizeClass)
	c.serial++
	for {
		at := c.pick()
		ctx, cancel := c.context(at.node)
		reply, err := at.rsm.SubmitOnce(ctx, c.session, c.serial, fill(command, id))
		cancel()
		overwrite(command)
		if err == nil {
			c.history.noteOutcome(id, raft.Result{Value: binary.BigEndian.Uint64(reply)}, nil)
			return
		}
		if errors.Is(err, rsm.ErrNoSession) || errors.Is(err, rsm.ErrOutdated) {
			c.t.Errorf("SubmitOnce: %v", err)
		}
		if c.isOver.Load() || c.random.IntN(8) == 0 {
			return
		}
		time.Sleep(within(c.random, 100*time.Millisecond))
	}
}

func (c *client) start(node *raft.Node) error {
	id, command := c.newCommand(c.sizeClass)
	index, term, err := node.Start(command)
	overwrite(command)
	c.history.noteStarted(id, raft.Result{Index: index, Term: term}, err)
	time.Sleep(within(c.random, time.Second))
	return err
}

func (c *client) proposeAll(ctx context.Context, node *raft.Node) (err error) {
	var ids []uint64
	var commands [][]byte
	for range 1 + c.random.IntN(6) {
		id, command := c.newCommand(c.random.IntN(c.sizeClass + 1))
		if c.random.IntN(25) == 0 {
			command = tooLarge
		}
		ids = append(ids, id)
		commands = append(commands, command)
	}
	results, errs := node.ProposeAll(ctx, commands)
	for i, id := range ids {
		if errs != nil {
			err = errs[i]
		}
		c.history.noteOutcome(id, results[i], err)
		if len(commands[i]) < len(tooLarge) {
			overwrite(commands[i])
		}
	}
	c.history.noteBatch(ids)
	return err
}
