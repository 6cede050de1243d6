package cluster_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// setLearners gives these hosts Config.Learner from their next start.
func (s *site) setLearners(names string) {
	s.edit = func(c *cluster.Config) { c.Learner = strings.Contains(names, c.Address[:1]) }
}

func (s *site) member(host string) raft.Member {
	return raft.Member{ID: s.servers[host].State().ID, Address: address(host)}
}

func TestIsolatedReplicasStopNoWrite(t *testing.T) {
	for name, prepare := range map[string]func(s *site){
		"join":    func(*site) {},
		"restart": func(s *site) { s.crash("abcxyz"); s.start("xyzabc") },
		"new disk": func(s *site) {
			s.crash("xyz")
			for _, host := range hosts("xyz") {
				s.replaceDisk(host, "a")
			}
		},
		"restore": func(s *site) {
			var backup bytes.Buffer
			_, err := s.servers["x"].Backup(s.ctx(), &backup)
			s.must(err)
			s.crash("abcxyz")
			s.wipe("abcxyz")
			_, err = cluster.Restore(s.dir("a"), address("a"), &backup)
			s.must(err)
			s.start("xyzabc")
		},
		"recovery from a replica": func(s *site) {
			s.crash("abcxyz")
			s.copyDir("x", "a")
			s.wipe("bcxyz")
			s.must(cluster.Recover(s.dir("a"), address("a")))
			s.start("xyzabc")
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "abc", func(s *site) {
				s.setLearners("xyz")
				s.create("abc")
				s.start("xyz")
				s.settle("XYZabc")
				prepare(s)
				s.settle("XYZabc")
				s.write("x")
				for _, host := range hosts("xyz") {
					s.down.Store(host, true)
				}
				s.crash("c")
				time.Sleep(10 * time.Second)
				s.write("a")
			})
		})
	}
}

func TestInitRejectsAReplicaAndDoesNotAwaitItsVote(t *testing.T) {
	run(t, "abx", func(s *site) {
		s.setLearners("x")
		s.start("abx")
		s.is(s.servers["x"].Init(s.ctx()), raft.ErrConfig, "run init on a server without")
		s.is(s.servers["x"].ForceInit(s.ctx()), raft.ErrConfig, "run init on a server without")
		began := time.Now()
		s.must(s.servers["a"].Init(s.ctx()))
		if took := time.Since(began); took > 5*time.Second || s.voters("a") != "Xab" {
			s.Errorf("after %v the members are %s", took, s.voters("a"))
		}
	})
}

func TestVoterBecomesAReplicaAndAVoterAgain(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		restart := func(learners string) error {
			s.crash("c")
			s.setLearners(learners)
			return s.open("c")
		}
		rejection := restart("c")
		s.is(rejection, raft.ErrConfig, "belongs to a voter: start it without the option")
		manual.Expect(s, rejection, "send `RAFT DEMOTE` while it runs")
		s.setLearners("")
		s.start("c")
		s.must(s.servers["a"].DemoteServer(s.ctx(), s.member("c").ID))
		s.settle("Cab")
		s.must(restart("c"))
		s.settle("Cab")
		s.must(restart(""))
		time.Sleep(10 * time.Second)
		s.settle("Cab")
		s.must(s.servers["a"].AddServer(s.ctx(), s.member("c")))
		s.settle("abc")
	})
}

func TestRecoveredReplicaDoesNotStartWithTheOption(t *testing.T) {
	run(t, "a", func(s *site) {
		s.setLearners("x")
		s.create("a")
		s.start("x")
		s.settle("Xa")
		s.crash("ax")
		s.must(cluster.Recover(s.dir("x"), address("x")))
		s.is(s.open("x"), raft.ErrConfig, "only voter")
		s.setLearners("")
		s.peers = "x"
		s.start("x")
		s.settle("x")
	})
}

func TestEmptyReplicaAtAVotersAddressWaitsAndThenJoinsWithoutAVote(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("c")
		s.wipe("c")
		s.setLearners("c")
		s.start("c")
		s.expectWaiting("c", address("c"))
		s.must(s.servers["a"].Remove(s.ctx(), address("c")))
		s.settle("Cab")
	})
}

func TestReplicaAddedByAddServerIsPromotedOnlyByTheOperator(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.create("ab")
		var log strings.Builder
		s.edit = func(c *cluster.Config) {
			c.Learner, c.Peers = true, nil
			configure := c.Configure
			c.Configure = func(node *raft.Config, options *transport.Options) {
				configure(node, options)
				node.Logger = slog.New(slog.NewTextHandler(&log, nil))
			}
		}
		s.start("x")
		replica := s.member("x")
		replica.Learner = true
		s.must(s.servers["a"].AddServer(s.ctx(), replica))
		time.Sleep(10 * time.Second)
		s.settle("Xab")
		s.must(s.servers["a"].AddServer(s.ctx(), s.member("x")))
		time.Sleep(10 * time.Second)
		s.settle("abx")
		s.crash("x")
		if strings.Count(log.String(), "was made a voter") != 1 {
			s.Errorf("want one warning in:\n%s", &log)
		}
	})
}

func TestReplicaThatStopsAtAnyMomentOfItsJoinJoinsAfterARestart(t *testing.T) {
	for _, isFollowerSilent := range []bool{false, true} { // the leader then takes longer for each step
		for stop := 2 * time.Millisecond; stop < 6*time.Second; stop += stop / 2 {
			run(t, "abc", func(s *site) {
				s.setLearners("x")
				s.create("abc")
				if isFollowerSilent {
					s.down.Store("c", true)
				}
				s.start("x")
				time.Sleep(stop)
				s.crash("x")
				s.down.Clear()
				s.start("x")
				s.settle("Xabc")
			})
		}
	}
}
