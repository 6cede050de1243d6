package transport

import (
	"bytes"
	"errors"
	"io"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// runningOutbox returns an outbox on a real socket with a small buffer, and the other end of that.
func runningOutbox(t *testing.T, prepare ...func(*socket)) (o *outbox, receiver net.Conn, ended <-chan error) {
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
	conn := newSocket(sender)
	for _, change := range prepare {
		change(socketOf(conn))
	}
	go func() { result <- o.run(conn, stop) }()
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

// A dialer leaves its socket in blocking mode if it sets an option through TCPConn.File and File.Fd.
func TestSenderDoesNotWaitForASocketInBlockingMode(t *testing.T) {
	o, receiver, _ := runningOutbox(t, func(s *socket) {
		s.send = syscall.Write // as on macOS, which ignores MSG_DONTWAIT
		var err error
		if _ = s.raw.Control(func(fd uintptr) { err = syscall.SetNonblock(int(fd), false) }); err != nil {
			t.Fatal(err)
		}
	})
	defer receiver.Close() // the sender's Close waits for its blocked write
	isFull := make(chan struct{})
	go func() {
		defer close(isFull)
		for o.writeNow(frame{body: make([]byte, writeBytes)}) {
		}
	}()
	select {
	case <-isFull:
	case <-time.After(10 * time.Second):
		t.Fatal("the sender waits for a receiver that does not read")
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

func TestNoByteIsRepeatedAfterAFailedPartialSend(t *testing.T) {
	o, receiver, ended := runningOutbox(t, func(s *socket) {
		s.send = func(fd int, b []byte) (int, error) {
			if len(b) == frameHeader {
				return sendNow(fd, b)
			}
			_, _ = sendNow(fd, b[:1])
			return -1, syscall.ENOBUFS
		}
	})
	o.writeNow(frame{body: []byte("x")})
	arrived := make(chan int)
	go func() {
		n, _ := io.ReadFull(receiver, make([]byte, frameHeader+2))
		arrived <- n
	}()
	select {
	case n := <-arrived:
		t.Fatalf("the connection has continued with %d bytes", n-frameHeader)
	case err := <-ended:
		o.conn.Close()
		if n := <-arrived; !errors.Is(err, syscall.ENOBUFS) || n != frameHeader+1 {
			t.Errorf("the outbox has ended with %v after %d bytes", err, n-frameHeader)
		}
	}
}
