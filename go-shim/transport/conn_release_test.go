package transport

import (
	"net"
	"testing"
	"testing/synctest"
)

// A health probe opens and closes the port every few seconds, for as long as the server runs.
func TestClosedConnectionsAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		server := listenOn(t, l, Options{ID: 2})
		probe, accepted := net.Pipe()
		l.accepted <- accepted
		probe.Close()
		synctest.Wait()
		server.mu.Lock()
		defer server.mu.Unlock()
		if len(server.conns) > 0 {
			t.Error("the server still holds the closed connection")
		}
	})
}
