package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/transport"
)

// writer proposes numbered commands to one server after the other, also while they restart.
type writer struct {
	servers      sync.Map // by host
	acknowledged []string
	longestPause time.Duration
}

func (w *writer) run(ctx context.Context, all []string) {
	last := time.Now()
	for number := 0; ctx.Err() == nil; number++ {
		server, _ := w.servers.Load(all[number%len(all)])
		call, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		_, err := server.(*cluster.Server).Propose(call, fmt.Append(nil, number))
		cancel()
		if err == nil {
			w.acknowledged = append(w.acknowledged, fmt.Sprint(number))
			w.longestPause = max(w.longestPause, time.Since(last))
			last = time.Now()
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// It follows docs/reference/tls.md. Server a leads at first, and is restarted in each position.
func TestTurningTLSOnLosesNoWrite(t *testing.T) {
	for _, order := range []string{"abc", "bac", "bca", "bcade"} {
		members := "abcde"[:len(order)]
		run(t, members, func(s *site) {
			authority, err := transport.NewAuthority("test")
			s.must(err)
			s.create(members)
			var w writer
			for host, server := range s.servers {
				w.servers.Store(host, server)
			}
			ctx, stop := context.WithCancel(s.Context())
			var writing sync.WaitGroup
			defer writing.Wait()
			defer stop()
			writing.Go(func() { w.run(ctx, hosts(members)) })

			for i, host := range hosts(order) {
				time.Sleep(3 * time.Second)
				certificates := s.TempDir()
				s.must(authority.WriteHost(certificates, host))
				s.edit = func(c *cluster.Config) { c.TLSDir, c.InsecurePlainText = certificates, false }
				s.must(s.servers[host].Close())
				s.start(host)
				w.servers.Store(host, s.servers[host])
				if hasMajority := 2*(i+1) > len(order); hasMajority {
					s.awaitHealth(order[:i+1])
				} else if s.servers[host].Health() == nil {
					s.Errorf("%s is healthy in a minority", host)
				}
			}
			time.Sleep(time.Second)
			stop()
			writing.Wait()

			if len(w.acknowledged) < 20 || w.longestPause > 5*time.Second {
				s.Errorf("%s: %d writes, with a pause of %v", order, len(w.acknowledged), w.longestPause)
			}
			s.must(s.servers["a"].Read(s.ctx()))
			s.written = slices.Clone(s.lists["a"].commands)
			s.settle(members)
			for _, command := range w.acknowledged {
				if !slices.Contains(s.written, command) {
					s.Errorf("%s: write %s is lost", order, command)
				}
			}
		})
	}
}

func (s *site) awaitHealth(names string) {
	s.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for _, host := range hosts(names) {
		for s.servers[host].Health() != nil {
			if time.Now().After(deadline) {
				s.Fatalf("%s: %v", host, s.servers[host].Health())
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}
