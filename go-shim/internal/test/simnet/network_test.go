package simnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/transport"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// pair returns a function that opens a connection from host a to host b.
func pair(n *Network) func() (a, b net.Conn) {
	from, to := must(n.Listen("a:1")), must(n.Listen("b:1"))
	return func() (a, b net.Conn) { return must(from.Dial(context.Background(), "tcp", "b:1")), must(to.Accept()) }
}

func TestConnectionsShareTheBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(func(string, string) Link { return Link{Delay: time.Millisecond, BytesPerSecond: 10_000} })
		connect, data, took := pair(n), make([]byte, 300_000), make(chan time.Duration)
		rand.NewChaCha8([32]byte{}).Read(data)
		began := time.Now()
		for range 2 {
			a, b := connect()
			go func() { a.Write(data); a.Close() }()
			go func() {
				if !bytes.Equal(must(io.ReadAll(b)), data) {
					t.Error("the data has changed")
				}
				took <- time.Since(began)
			}()
		}
		for range 2 {
			if d := <-took; d.Round(time.Second) != time.Minute {
				t.Errorf("a transfer took %v", d)
			}
		}
		if sent := n.Sent("a", "b"); sent != 600_000 {
			t.Errorf("%d bytes were sent", sent)
		}
	})
}

func TestWriteWaitsForTheReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(New(func(string, string) Link { return Link{} }))()
		a.SetDeadline(time.Now().Add(time.Second))
		if count, err := a.Write(make([]byte, 1<<20)); count != 2*BufferBytes || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("Write returns %d, %v", count, err)
		}
		a.SetDeadline(time.Time{})
		b.Close()
		if _, err := a.Write([]byte("x")); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("after the reader has closed, Write returns %v", err)
		}
	})
}

func TestConnectionOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isDown atomic.Bool
		a, b := pair(New(func(string, string) Link { return Link{Down: isDown.Load()} }))()
		isDown.Store(true)
		a.Write([]byte("late"))
		a.Close()
		began := time.Now()
		time.AfterFunc(time.Minute, func() { isDown.Store(false) })
		if text := must(io.ReadAll(b)); string(text) != "late" || time.Since(began) < time.Minute {
			t.Errorf("%q arrives after %v", text, time.Since(began))
		}
	})
}

type echo struct{ transport.Peer }

func (echo) Handle(request []byte) ([]byte, error) { return request, nil }

func TestTCPTransportRunsOnTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(func(string, string) Link { return Link{Delay: time.Second} })
		listen := func(id uint64, at string) *transport.Group {
			tcp := must(transport.Listen(transport.Options{ID: id, Listener: must(n.Listen(at)), InsecurePlainText: true}))
			t.Cleanup(func() { tcp.Close() })
			return tcp.Group(1)
		}
		a, b := listen(1, "a:1"), listen(2, "b:1")
		b.Serve(echo{})
		a.SetAddress(2, "b:1")
		a.SetAddress(3, "c:1")
		errs := make(chan error)
		for id := uint64(2); id <= 3; id++ {
			a.Send(id, []byte("x"), func(_ []byte, err error) { errs <- err })
			if err := <-errs; (err == nil) != (id == 2) {
				t.Errorf("the request to server %d ends with %v", id, err)
			}
		}
	})
}
