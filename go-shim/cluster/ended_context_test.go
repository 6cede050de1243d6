package cluster_test

import (
	"context"
	"testing"
	"time"
)

func TestCallWithAnEndedContextHasNoEffect(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s := &site{T: t}
	alone := s.openLocal(onAnyPort(t), &list{}) // it need not wait for invitations
	s.is(alone.Init(ended), context.Canceled, "")
	s.is(alone.ForceInit(ended), context.Canceled, "")
	s.must(alone.Init(s.ctx()))

	run(t, "abc", func(s *site) {
		ended, cancel := context.WithCancel(s.Context())
		cancel()
		s.start("abc")
		time.Sleep(10 * time.Second)
		for range 10 { // a select may choose between a timer and the context
			s.is(s.servers["a"].ForceInit(ended), context.Canceled, "")
		}
		time.Sleep(10 * time.Second)
		s.must(s.servers["a"].Init(s.ctx()))
		s.settle("abc")
		for _, host := range hosts("abc") {
			s.is(s.servers[host].Remove(ended, address("c")), context.Canceled, "")
		}
		time.Sleep(10 * time.Second)
		s.settle("abc")
		_ = s.servers["c"].Shutdown(ended) // nil if the server is faster than the check of the context
		<-s.servers["c"].Done()
	})
}
