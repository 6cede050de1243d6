package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// exitAt is a log output that ends the goroutine which logs this text.
type exitAt string

func (text exitAt) Write(record []byte) (int, error) {
	if strings.Contains(string(record), string(text)) {
		runtime.Goexit()
	}
	return len(record), nil
}

type failsToClose struct{ net.Listener }

func (l failsToClose) Close() error { return errors.Join(l.Listener.Close(), errors.New("no")) }

func TestGoexitInTheLoggerLetsCloseReleaseTheDirectory(t *testing.T) {
	for message, test := range map[string]struct {
		action     func(*cluster.Server)
		stopsEarly bool
	}{
		"initialized a new cluster":      {func(server *cluster.Server) { server.ForceInit(context.Background()) }, true},
		"the membership needs attention": {func(*cluster.Server) { time.Sleep(5 * time.Minute) }, true},
		"cannot close the listener":      {func(*cluster.Server) {}, false},
	} {
		run(t, "a", func(s *site) {
			s.edit = func(config *cluster.Config) {
				configure := config.Configure
				config.Configure = func(node *raft.Config, options *transport.Options) {
					configure(node, options)
					node.Logger = slog.New(slog.NewTextHandler(exitAt(message), nil))
					if !test.stopsEarly {
						options.Listener = failsToClose{options.Listener}
					}
				}
			}
			s.start("a")
			test.action(s.servers["a"])
			if err := s.servers["a"].Close(); strings.Contains(fmt.Sprint(err), "runtime.Goexit") != test.stopsEarly {
				s.Errorf("%s: Close returns %v", message, err)
			}
			s.edit = nil
			s.start("a")
		})
	}
}
