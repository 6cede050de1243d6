package cluster_test

import "testing"

// The first server cannot tell this copy from its current directory, so it must not skip its election timeout.
func TestEarlyCopyOfTheFirstServerAcknowledgesNoWriteAlone(t *testing.T) {
	for _, peers := range []string{"a", "abc"} {
		run(t, "a", func(s *site) {
			s.create("a")
			s.crash("a")
			s.copyDir("a", "x")
			s.peers = "abc"
			s.start("abc")
			s.settle("abc")
			s.crash("a")
			s.must(s.servers["b"].Read(s.ctx()))
			s.copyDir("x", "a")
			s.peers = peers
			s.start("a")
			s.write("a")
			s.settle("abc")
		})
	}
}
