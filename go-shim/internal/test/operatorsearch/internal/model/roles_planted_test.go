package model

import (
	"context"
	"strings"
	"testing"
	"time"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// passLeadershipOn makes a server transfer leadership to any voter, whatever that voter's options are.
func passLeadershipOn(s *peers.Server) {
	for {
		select {
		case <-s.Done():
			return
		case <-time.After(3 * time.Second):
		}
		for _, peer := range s.Stats().Peers {
			_ = s.TransferLeadership(context.Background(), peer.ID) // one of them succeeds
		}
	}
}

func TestRoleChecksFindPlantedFaults(t *testing.T) {
	for kind, open := range map[string]func(peers.Config, raft.Saver) (*peers.Server, error){
		"a replica has a vote": func(config peers.Config, fsm raft.Saver) (*peers.Server, error) {
			config.Learner = false
			return peers.Open(config, fsm)
		},
		"a server that avoids leadership keeps it": func(config peers.Config, fsm raft.Saver) (*peers.Server, error) {
			config.AvoidLeadership = false
			return peers.Open(config, fsm)
		},
		"leadership does not settle": func(config peers.Config, fsm raft.Saver) (*peers.Server, error) {
			s, err := peers.Open(config, fsm)
			if err == nil {
				go passLeadershipOn(s)
			}
			return s, err
		},
	} {
		t.Run(kind, func(t *testing.T) {
			faulty := realPeers
			faulty.open = open
			o := withBothRoles(peersMode(faulty)).Run(t, "3 init bound formatted files 0 avoid=1 replicas=100")
			if !o.Violates(search.Violation(procedures, kind)) {
				t.Errorf("no violation:\n%s", strings.Join(o.Transcript(), "\n"))
			}
		})
	}
}
