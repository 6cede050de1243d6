package main

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// A loaded machine only makes a link slower, so the test checks lower bounds.
func TestConnectionsShareTheBandwidthOfALink(t *testing.T) {
	server, err := net.Listen("tcp", net.JoinHostPort(loopback, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	const connections, size = 4, 50_000
	go func() {
		for range connections {
			if conn, err := server.Accept(); err == nil {
				go func() {
					defer conn.Close()
					_, _ = io.CopyN(conn, conn, size)
				}()
			}
		}
	}()
	l, err := newLink(net.JoinHostPort(loopback, "0"), server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer l.listener.Close()
	l.set(conditions{roundTrip: 50 * time.Millisecond, megabits: 16})
	began := time.Now()
	var running sync.WaitGroup
	for range connections {
		running.Go(func() {
			conn, err := net.Dial("tcp", l.listener.Addr().String())
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			go conn.Write(make([]byte, size))
			if echoed, err := io.Copy(io.Discard, conn); echoed != size {
				t.Errorf("%d bytes came back: %v", echoed, err)
			}
		})
	}
	running.Wait()
	if took := time.Since(began); took < 150*time.Millisecond || l.bytes() != connections*size {
		t.Errorf("%d bytes took %v, want 100 ms on the link and a round trip of 50 ms", l.bytes(), took)
	}
}
