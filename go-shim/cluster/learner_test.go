//go:build go1.25

package cluster_test

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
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
		s.is(restart("c"), raft.ErrConfig, "belongs to a voter: start it without the option, demote it")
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

// olderLeader replies as a leader of release 0.1.8 on host a does, and counts the joins that it would see.
type olderLeader struct{ joins atomic.Int64 }

func (*olderLeader) OpenSnapshot(string, int64) (io.ReadCloser, error) { return nil, os.ErrNotExist }

func (l *olderLeader) Handle(encoded []byte) ([]byte, error) {
	var request struct{ Join uint64 }
	err := json.Unmarshal(encoded, &request)
	if request.Join != 0 {
		l.joins.Add(1)
	}
	return []byte(`{"ID":1,"Cluster":7,"Address":"a:7001","Leader":"a:7001"}`), err
}

func TestReplicaWaitsUnderAnOlderLeader(t *testing.T) {
	run(t, "a", func(s *site) {
		listener, err := s.network.Listen(address("a"))
		s.must(err)
		tcp, err := transport.Listen(transport.Options{ID: 1, Host: "a", Address: address("a"), Listener: listener, InsecurePlainText: true})
		s.must(err)
		defer tcp.Close()
		leader := &olderLeader{}
		tcp.Group(0).Serve(leader)
		s.setLearners("x")
		s.start("x")
		time.Sleep(10 * time.Second)
		s.is(s.servers["x"].Health(), raft.ErrNotAdmitted, "upgrade the voters")
		if leader.joins.Load() > 0 {
			s.Error("the replica has asked for a vote")
		}
	})
}
