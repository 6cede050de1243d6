package transport

import (
	"bytes"
	"net"
	"runtime"
	"testing"
)

// runningOutbox returns an outbox on a real socket with a small buffer, and the other end of that.
func runningOutbox(t *testing.T) (o *outbox, receiver net.Conn, ended <-chan error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	sender, err := net.Dial("tcp", listener.Addr().String())
	if err == nil {
		receiver, err = listener.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	sender.(*net.TCPConn).SetWriteBuffer(16 << 10)
	o, stop, result := newOutbox(nil), make(chan struct{}), make(chan error, 1)
	t.Cleanup(func() { close(stop); sender.Close(); receiver.Close() })
	go func() { result <- o.run(newSocket(sender), stop) }()
	for !o.writeNow(frame{}) {
		runtime.Gosched()
	}
	return o, receiver, result
}

func bodyOf(number uint64) []byte {
	return bytes.Repeat([]byte{byte(number)}, int(number*7919%(writeBytes+5000)))
}

func TestFramesKeepTheirOrderWhenTheSocketFillsUp(t *testing.T) {
	o, receiver, _ := runningOutbox(t)
	frames := newFrameReader(receiver)
	var sent, received, writtenNow uint64
	for range 20 {
		for range 40 { // nothing is read meanwhile, so a write that waited would never end
			sent++
			if f := (frame{number: sent, body: bodyOf(sent)}); o.writeNow(f) {
				writtenNow++
			} else if !o.tryQueue(f) {
				t.Fatal("the queue is full")
			}
		}
		for ; received <= sent; received++ {
			if f, err := frames.next(); err != nil || f.number != received || !bytes.Equal(f.body, bodyOf(received)) {
				t.Fatalf("frame %d has arrived as number %d with %d bytes: %v", received, f.number, len(f.body), err)
			}
		}
	}
	if writtenNow == 0 || writtenNow == sent {
		t.Errorf("the sender has written %d of %d frames itself", writtenNow, sent)
	}
}

func TestFailureOfASendersWriteEndsTheOutbox(t *testing.T) {
	o, receiver, ended := runningOutbox(t)
	receiver.Close()
	for o.writeNow(frame{body: []byte("x")}) {
	}
	if err := <-ended; err == nil {
		t.Error("the outbox has ended without an error")
	}
}
