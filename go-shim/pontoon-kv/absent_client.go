package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"time"
)

// An operator's command may take any time, but not on behalf of a client that is gone or reads nothing.

// whileWanted returns the context for a long command. Once per changeTimeout it checks that the client is
// still connected and that isWorthwhile holds. The caller calls stop before it uses the connection again.
func (c *connection) whileWanted(isWorthwhile func() bool) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for !wait(ctx.Done(), changeTimeout) {
			if c.raw.isClosedByClient() || !isWorthwhile() {
				cancel()
			}
		}
	}()
	return ctx, func() {
		cancel()
		<-done
	}
}

func always() bool { return true }

// isClosedByClient reads ahead to find the end of the client's input.
func (d *duplex) isClosedByClient() bool {
	d.SetReadDeadline(time.Now().Add(stallDelay))
	defer d.SetReadDeadline(time.Time{})
	err := d.backlog.fill(d.Conn, backlogMax)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// progressConn fails a write once the client has taken no byte for backupSilence.
type progressConn struct{ net.Conn }

// Write tries again every second, because the kernel wakes a writer only when much of its buffer is free.
// A single deadline would therefore also disconnect a client that is merely slow.
func (c progressConn) Write(b []byte) (written int, err error) {
	for progressAt := time.Now(); time.Since(progressAt) < backupSilence; {
		c.SetWriteDeadline(time.Now().Add(time.Second))
		n, err := c.Conn.Write(b[written:])
		written += n
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}
		if n > 0 {
			progressAt = time.Now()
		}
	}
	slog.Warn("pontoon-kv: canceling a backup whose client reads nothing", "client", c.RemoteAddr(), "for", backupSilence)
	c.Close()
	return written, os.ErrDeadlineExceeded
}
