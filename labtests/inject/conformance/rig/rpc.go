package rig

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"
)

const (
	// labelTimeout is how long after a request its sender's GetState still describes it.
	labelTimeout = 30 * time.Millisecond
	// stormSize is the number of handled requests without progress that ends a scenario.
	stormSize = 6000
	// manyFailing is the number of a server's failing calls from which they fail slowly.
	manyFailing = 40
)

// Call sends an RPC through the cluster's network, in place of labrpc's ClientEnd.Call. The first
// result reports whether a reply arrived. The second reports whether clientEnd belongs to this
// cluster; if it does not, nothing is sent.
func (c *Cluster) Call(clientEnd any, method string, args, reply any) (ok, ours bool) {
	c.mu.Lock()
	e, ours := c.ends[clientEnd]
	if ours {
		c.beforeEncoding(e.owner, method, args)
		r := &Request{From: e.owner.Server, To: e.to, Sent: time.Now(), end: clientEnd, method: method}
		if ok = c.exchange(e.owner, r, args, reply); !ok {
			c.fail(e.owner, r)
		}
	}
	c.mu.Unlock()
	return ok, ours
}

// exchange carries a request and its reply.
func (c *Cluster) exchange(sender *incarnation, r *Request, args, reply any) bool {
	sender.LastSent = r.Sent
	if sender.crashed() || c.ended {
		return false
	}
	var err error
	if r.args, r.Size, err = c.codec.clone(args); err != nil {
		c.violate(validRPC, Facts{}, "The arguments that %v passed to %s cannot be sent: %v.", sender, r.method, err)
		return false
	}
	action := c.travel(sender, r)
	if !c.cross(r, action) {
		return false
	}
	result := c.handle(r)
	if result == nil {
		return false
	}
	c.unlocked(func() { time.Sleep(c.Latency) })
	action = c.links[way{r.From, r.To}].reply
	if r.holdReply {
		action = Hold
	}
	if !c.cross(r, action) || sender.crashed() {
		return false
	}
	if _, err := c.codec.transfer(result, reply); err != nil {
		c.violate(validRPC, Facts{}, "The reply to %s cannot be stored in the %T that %v passed: %v.", r.method, reply, sender, err)
		return false
	}
	return true
}

// travel takes a request to its link, and returns what the link does with it. On an open link it does not wait for
// the sender's GetState, because a Raft may hold its lock until the reply arrives.
func (c *Cluster) travel(sender *incarnation, r *Request) Action {
	w := way{r.From, r.To}
	isOpen := func() bool { return r.From == r.To || c.links[w].request == Pass }
	observed, deadline := sender.observe(), r.Sent.Add(labelTimeout)
	arrival := r.Sent.Add(c.Latency)
	labelled := c.label(r, observed, arrival)
	if !labelled && !isOpen() {
		labelled = c.label(r, observed, deadline)
	} else if !labelled {
		c.spawn(func() { c.label(r, observed, deadline) })
	}
	c.requests[w] = append(c.requests[w], r)
	c.wake()
	c.unlocked(func() { time.Sleep(time.Until(arrival)) })
	action := c.links[w].request
	replicates := r.ByLeader && r.Term >= r.To.Term
	if action == VotesOnly && labelled && !replicates {
		return Pass
	}
	return action
}

// label sets the request's Term and ByLeader, and reports whether GetState returned before the deadline.
func (c *Cluster) label(r *Request, observed <-chan struct{}, deadline time.Time) (fresh bool) {
	timedOut := make(chan struct{}) // not a timer's channel, for the reason in Within
	defer time.AfterFunc(time.Until(deadline), func() { close(timedOut) }).Stop()
	c.unlocked(func() {
		select {
		case <-observed:
			fresh = true
		case <-timedOut:
		}
	})
	r.Term, r.ByLeader = r.From.Term, r.From.Leads
	return fresh
}

// cross reports whether a request or its reply gets through a link.
func (c *Cluster) cross(r *Request, action Action) bool {
	if r.From == r.To {
		return true
	}
	if action != Hold {
		return action == Pass
	}
	gate, deliver := make(chan bool, 1), false
	r.gate = gate
	c.wake()
	c.unlocked(func() { deliver = <-gate })
	return deliver
}

// fail delays a call that returns false, as labrpc does.
func (c *Cluster) fail(sender *incarnation, r *Request) {
	r.Lost = true
	c.wake()
	delay := 10*time.Millisecond + rand.N(60*time.Millisecond)
	sender.failing++
	if sender.failing > manyFailing || sender.crashed() {
		delay *= 30 // retry loops pile up otherwise; labrpc takes up to 7 s
	}
	c.unlocked(func() { time.Sleep(delay) })
	sender.failing--
}

// handle delivers a request. It returns a copy of the reply, or nil if there is none. As in
// labrpc, the handler has its own goroutine, and the call ends if the receiver crashes.
func (c *Cluster) handle(r *Request) any {
	if !r.To.Up() || c.ended {
		return nil
	}
	receiver, done := r.To.current, make(chan struct{})
	var result any
	c.spawn(func() {
		result = c.dispatch(receiver, r)
		close(done)
	})
	c.unlocked(func() {
		select {
		case <-done:
		case <-receiver.down:
		}
	})
	return result
}

// dispatch runs the handler of a request, and returns what handle does.
func (c *Cluster) dispatch(receiver *incarnation, r *Request) any {
	if receiver.crashed() {
		return nil
	}
	handler, args, err := c.resolve(receiver.raft.value, r)
	if err != nil {
		c.violate(validRPC, Facts{}, "%v called %s, but %v.", r.From, r.method, err)
		return nil
	}
	reply := reflect.New(handler.Type().In(1).Elem())
	replied := c.tracer.Handle(r.method)
	receiver.run(func() { handler.Call([]reflect.Value{args, reply}) })
	replied(reply.Interface())
	if receiver.crashed() {
		return nil
	}
	r.Handled, receiver.lastCall = true, "the handler "+r.method
	r.hasNumberInReply = hasNumber(reply)
	if receiver.CrashAtReply != nil && receiver.CrashAtReply(r) {
		c.Crash(r.To)
	}
	receiver.observe()
	c.countRequest()
	result, _, err := c.codec.clone(reply.Interface())
	if err != nil {
		c.violate(validRPC, Facts{}, "The reply of %v to %s cannot be sent: %v.", r.To, r.method, err)
	}
	return result
}

// resolve returns the handler of a request, and a copy of the arguments for it.
func (c *Cluster) resolve(receiver any, r *Request) (handler, args reflect.Value, err error) {
	service, name, _ := strings.Cut(r.method, ".")
	handler = reflect.ValueOf(receiver).MethodByName(name)
	if own := reflect.Indirect(reflect.ValueOf(receiver)).Type().Name(); service != own {
		return handler, args, fmt.Errorf("the Raft's type is named %s", own)
	}
	if !handler.IsValid() || handler.Type().NumIn() != 2 || handler.Type().In(1).Kind() != reflect.Pointer || handler.Type().NumOut() != 0 {
		return handler, args, fmt.Errorf("the Raft has no exported method %s(args, *reply) without results", name)
	}
	wanted := handler.Type().In(0)
	if c.Lab.Year >= 2026 { // that labrpc decodes into the handler's type
		args = reflect.New(wanted)
	} else if args = reflect.New(reflect.TypeOf(r.args)); !args.Elem().Type().AssignableTo(wanted) {
		return handler, args, fmt.Errorf("passed a %T to a handler that takes a %v", r.args, wanted)
	}
	if _, err := c.codec.transfer(r.args, args.Interface()); err != nil {
		return handler, args, fmt.Errorf("the handler cannot decode its arguments: %w", err)
	}
	return handler, args.Elem(), nil
}

// countRequest ends a scenario whose servers exchange requests without progress, because it
// would take minutes of CPU time.
func (c *Cluster) countRequest() {
	switch c.sinceProgress++; {
	case c.sinceProgress < stormSize:
	case c.awaited != nil:
		c.giveUp(fmt.Sprintf("while the servers handled %d requests", stormSize))
	default:
		c.violate(requestStorm, Facts{}, "The servers handled %d requests during one step, and applied no command.", stormSize)
	}
}

// codec copies values through gob, as labrpc does. It keeps a stream for each type, because a
// new encoder and decoder for each message would take most of a scenario's CPU time.
type codec map[reflect.Type]*stream

type stream struct {
	buffer  bytes.Buffer
	encoder *gob.Encoder
	decoder *gob.Decoder
}

// transfer decodes a value into what target points to, and returns its encoded size.
func (c codec) transfer(value, target any) (size int, err error) {
	if v := reflect.ValueOf(value); !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return 0, fmt.Errorf("gob cannot encode nil")
	}
	s := c[reflect.TypeOf(value)]
	if s == nil {
		s = &stream{}
		s.encoder, s.decoder = gob.NewEncoder(&s.buffer), gob.NewDecoder(&s.buffer)
		c[reflect.TypeOf(value)] = s
	}
	if err := s.encoder.Encode(value); err != nil {
		return 0, err
	}
	size = s.buffer.Len()
	return size, s.decoder.Decode(target)
}

func (c codec) clone(value any) (clone any, size int, err error) {
	if value == nil {
		return nil, 0, fmt.Errorf("gob cannot encode nil")
	}
	target := reflect.New(reflect.TypeOf(value))
	if size, err = c.transfer(value, target.Interface()); err != nil {
		return nil, 0, err
	}
	return target.Elem().Interface(), size, nil
}
