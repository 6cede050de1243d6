package model

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	peers "pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/search"
	"pontoon.dev/go-shim/raft"
)

// startOver returns an Open that empties a directory which it rejects with this error.
func startOver(isCause func(error) bool) func(peers.Config, raft.Saver) (*peers.Server, error) {
	return func(config peers.Config, fsm raft.Saver) (*peers.Server, error) {
		server, err := peers.Open(config, fsm)
		if err != nil && isCause(err) {
			search.Must(os.RemoveAll(config.Dir))
			return peers.Open(config, fsm)
		}
		return server, err
	}
}

func TestPeersChecksFindPlantedFaults(t *testing.T) {
	for _, fault := range []struct {
		name, want, plan string
		plant            func(l *peersLibrary)
	}{
		{"removal without a check", search.Violation(noWorse, "a request ends the service"),
			"3 init bound formatted files 0; kill 1 0 0 0; remove 2 0 0 0", func(l *peersLibrary) {
				l.remove = func(s *peers.Server, ctx context.Context, address string) error {
					members, err := s.Members()
					for _, m := range members {
						if m.Address == address {
							err = s.ForceRemoveServer(ctx, m.ID)
						}
					}
					return err
				}
			}},
		{"recovery that changes nothing", search.Violation(notStranded, "a recovered directory does not serve"),
			"1 init bound formatted files 0; recover 0 0 0 0", func(l *peersLibrary) {
				l.recover = func(string, string) error { return nil }
			}},
		{"lost log that is replaced by an empty one", search.Violation(lastCopy, "a directory with data is taken for an empty one"),
			"2 init bound formatted files 0; delete-files 0 0 0 0", func(l *peersLibrary) {
				l.open = startOver(func(err error) bool { return !errors.Is(err, peers.ErrWrongAddress) })
			}},
		{"health that ignores a missing leader", search.Violation(trueHealth, "a healthy server cannot read"),
			"2 init bound formatted files 0; break-links 0 0 0 0", func(l *peersLibrary) {
				l.health = func(s *peers.Server) error {
					if err := s.Health(); !errors.Is(err, raft.ErrNoLeader) {
						return err
					}
					return nil
				}
			}},
		{"misplaced directory that is emptied", search.Violation(separateCopy, "a directory is used at another address"),
			"1 init bound formatted files 0; misplace 0 0 0 0", func(l *peersLibrary) {
				l.open = startOver(func(err error) bool { return errors.Is(err, peers.ErrWrongAddress) })
			}},
		{"recovered server that ignores its peers", search.Violation(oneCluster, "a recovered or restored server starts beside a peer with data"),
			"2 init bound formatted files 0; recover-each 0 0 0 0", func(l *peersLibrary) {
				l.open = func(config peers.Config, fsm raft.Saver) (*peers.Server, error) {
					if info, _ := datadir.Dir(config.Dir).Inspect(); info.IsNewCluster {
						config.Peers = nil
					}
					return peers.Open(config, fsm)
				}
			}},
		{"check that counts the entries of a recovery", search.Violation(lastCopy, "the directory with the latest entry lacks writes"),
			"3 init bound formatted files 0; kill 2 0 0 0; write 0 0 0 0; recover 2 0 6 0", func(l *peersLibrary) {
				l.check = func(dir string) (string, error) {
					info, err := datadir.Dir(dir).Inspect()
					return fmt.Sprintf("Server 1, last entry %d of term %d. It has no later write.", info.LastIndex, info.LastTerm), err
				}
			}},
		{"init that ignores silent peers", search.Violation(oneCluster, "init ignores a cluster"),
			"2 init bound formatted files 0; kill 1 0 0 1; wipe 0 0 0 0; init 0 0 0 0", func(l *peersLibrary) {
				l.initialize = (*peers.Server).ForceInit
			}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			faulty := realPeers
			fault.plant(&faulty)
			if o := peersMode(faulty).Run(t, fault.plan); !o.Violates(fault.want) {
				t.Errorf("no violation of %v:\n%s", fault.want, strings.Join(o.Transcript(), "\n"))
			}
		})
	}
}
