package transport

import (
	"bytes"
	"net"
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
	go func() { result <- o.run(sender, stop) }()
	return o, receiver, result
}

func bodyOf(number uint64) []byte {
	return bytes.Repeat([]byte{byte(number)}, int(number*7919%(writeBytes+5000)))
}

func TestFramesKeepTheirOrderWhenTheSocketFillsUp(t *testing.T) {
	o, receiver, _ := runningOutbox(t)
	frames := newFrameReader(receiver)
	var sent, received uint64
	for range 20 {
		for range 40 { // nothing is read meanwhile, so a call that waited would never end
			if !o.tryQueue(frame{number: sent, body: bodyOf(sent)}) {
				t.Fatal("the queue is full")
			}
			sent++
		}
		for ; received < sent; received++ {
			if f, err := frames.next(); err != nil || f.number != received || !bytes.Equal(f.body, bodyOf(received)) {
				t.Fatalf("frame %d has arrived as number %d with %d bytes: %v", received, f.number, len(f.body), err)
			}
		}
	}
}

func TestFailedWriteEndsTheOutbox(t *testing.T) {
	o, receiver, ended := runningOutbox(t)
	receiver.Close()
	for {
		select {
		case o.frames <- frame{body: []byte("x")}:
		case err := <-ended:
			if err == nil {
				t.Error("the outbox has ended without an error")
			}
			return
		}
	}
}
