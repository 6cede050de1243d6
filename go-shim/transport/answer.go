package transport

import (
	"errors"
	"fmt"
	"io"
	"net"

	"pontoon.dev/go-shim/internal/buffers"
	"pontoon.dev/go-shim/internal/stack"
	"pontoon.dev/go-shim/internal/transporterr"
	"pontoon.dev/go-shim/raft"
)

// answeringMax is how many requests of a connection are answered at once: far more than a node lets wait.
const answeringMax = 4096

// answerer serves an accepted connection for requests.
type answerer struct {
	transport *TCP
	slot      *connSlot
	from      *sender
	source    string // the sender's IP address

	requests *frameReader
	turns    turns
	replies  *outbox
	room     chan struct{} // has an element for each request that is being answered
	stop     chan struct{} // closed when no more requests are read
	broken   chan struct{} // closed when no more replies are written
}

// answerRequests passes each request to its peer until the connection ends.
func (t *TCP) answerRequests(conn net.Conn, hello greeting, slot *connSlot, from *sender) {
	a := &answerer{
		transport: t, slot: slot, from: from,
		requests: newFrameReader(requestReader{conn, slot, from}), turns: turns{latest: map[uint64]chan struct{}{}}, replies: newOutbox(nil),
		room: make(chan struct{}, answeringMax), stop: make(chan struct{}), broken: make(chan struct{}),
	}
	defer close(a.stop)
	a.replies.tryQueue(frame{group: ownVersions.encode(), body: encodePort(conn.RemoteAddr())})
	t.start(func() {
		defer close(a.broken)
		a.replies.run(conn, a.stop)
		conn.Close()
	})
	if err := ownVersions.check(decodeVersions(hello.group)); err != nil {
		t.logInvalidFrame(conn, err)
		defer closeAfterDeadline(conn, handshakeTimeout).Stop()
		_, _ = io.Copy(io.Discard, conn) // the sender closes the connection when it has read the versions
		return
	}
	t.start(func() { sendReceipts(slot, a.room, a.stop, a.replies) })
	a.source, _, _ = net.SplitHostPort(fmt.Sprint(conn.RemoteAddr()))
	var err error
	for err == nil {
		err = a.takeRequest()
	}
	t.logInvalidFrame(conn, err)
	a.turns.wait() // a dead leader's last request must not follow the report that it is down
}

// takeRequest reads a frame, and starts a goroutine that answers it. A group's requests begin in the order of their
// arrival, because a follower rejects entries that overtake earlier ones.
func (a *answerer) takeRequest() error {
	t := a.transport
	request, err := a.requests.next()
	if err != nil {
		return err
	}
	if request.isPing() {
		a.replies.tryQueue(frame{}) // otherwise the queued replies serve the same purpose
		return nil
	}
	a.slot.inFlight.Add(1)
	select {
	case a.room <- struct{}{}:
	case <-a.broken:
		return net.ErrClosed
	}
	if !t.enter(&t.handling) {
		return net.ErrClosed
	}
	peer, previous, turn := t.peer(request.group), a.turns.latest[request.group], make(chan struct{})
	if peer != nil {
		a.turns.add(request.group, turn)
	}
	t.start(func() {
		stack.Grow()
		defer func() { <-a.room }()
		defer a.slot.inFlight.Add(-1)
		if previous != nil {
			<-previous
		}
		reply, err := t.handle(peer, request.body, turn)
		if err == nil {
			a.from.noteSource(request.group, a.source)
		}
		a.replies.queue(frame{number: request.number, failed: err != nil, body: reply}, a.stop)
	})
	return nil
}

// handle passes a request to its peer, and closes turn when the next may follow. The caller has entered t.handling.
func (t *TCP) handle(peer Peer, request []byte, turn chan struct{}) ([]byte, error) {
	defer t.handling.Done()
	if node, isNode := peer.(*raft.Node); isNode { // a type that embeds a node may have its own Handle
		call := raft.Internals(node).BeginHandle(request)
		close(turn)
		reply, err := call.Reply()
		buffers.Put(request) // any other peer may keep it
		return reply, err
	}
	close(turn)
	if peer == nil {
		return nil, ErrUnreachable
	}
	return peer.Handle(request)
}

// logInvalidFrame logs err if it is a corrupt frame, which points to faulty hardware, or shows an incompatible release.
func (t *TCP) logInvalidFrame(conn net.Conn, err error) {
	if err == errCorrupt || errors.Is(err, transporterr.ErrUpgrade) {
		t.options.Logger.Log(t.ctx, t.corruptWarnings.level(err), "transport: connection closed", "address", conn.RemoteAddr(), "reason", err)
	}
}
