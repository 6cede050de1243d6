package transport

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
)

// slowToClose ends a Read only by its deadline.
type slowToClose struct{ net.Conn }

func (slowToClose) Close() error { return nil }

func TestReadThatCloseAbortsReportsNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		conn, result := &dialedConn{Conn: slowToClose{near}}, make(chan error)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			result <- err
		}()
		synctest.Wait()
		conn.Close()
		if err := <-result; !errors.Is(err, net.ErrClosed) {
			t.Errorf("Read returns %v", err)
		}
	})
}
