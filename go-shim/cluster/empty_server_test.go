package cluster_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/dialer"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// expectWaiting checks that an empty server gets neither a place nor data, and names the member at an address.
func (s *site) expectWaiting(host, member string) {
	s.Helper()
	time.Sleep(30 * time.Second)
	s.expectAdvice(fmt.Sprint(s.servers[host].Health()), "replace the disk")
	s.is(s.servers[host].Health(), raft.ErrNotAdmitted, "is the member at "+member)
	if state := s.servers[host].State(); state.Term != 0 || len(s.lists[host].commands) > 0 {
		s.Fatalf("the empty server has received data: %+v", state)
	}
}

// expectAdvice checks that a message and its section name the volume before a step that cannot be undone.
func (s *site) expectAdvice(message, lastResort string) {
	s.Helper()
	if before, _, _ := strings.Cut(message, "Only "); !strings.Contains(before, "volume is mounted") {
		s.Fatalf("want the volume first: %s", message)
	}
	manual.Expect(s, message, "mount", "for good", lastResort)
}

// unmount hides the directory of a stopped server, and mount brings it back.
func (s *site) unmount(host string) { s.must(os.Rename(s.dir(host), s.dir(host)+".volume")) }

func (s *site) mount(host string) {
	s.wipe(host)
	s.must(os.Rename(s.dir(host)+".volume", s.dir(host)))
}

func TestServersThatRebootInTurnWithoutTheirVolumesLoseNothing(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("a")
		s.unmount("a")
		s.start("a")
		s.expectWaiting("a", address("a"))
		s.write("b")
		s.crash("b")
		s.unmount("b")
		s.start("b")
		time.Sleep(10 * time.Second)
		s.expectAdvice(fmt.Sprint(s.servers["b"].Health()), "recover.")
		s.crash("c")
		s.unmount("c")
		s.start("c")
		time.Sleep(10 * time.Second)
		s.expectAdvice(fmt.Sprint(s.servers["c"].Health()), "run `init` once")

		s.crash("abc")
		for _, host := range hosts("abc") {
			s.mount(host)
		}
		s.start("abc")
		s.settle("abc")
	})
}

func TestEmptyServerLogsWhyItWaitsAndJoinsAfterTheRemoval(t *testing.T) {
	for _, isDemoted := range []bool{false, true} {
		run(t, "abc", func(s *site) {
			s.create("abc")
			if isDemoted {
				s.must(s.servers["a"].DemoteServer(s.ctx(), s.member("c").ID))
			}
			s.crash("c")
			s.wipe("c")
			var log strings.Builder
			s.configure(func(node *raft.Config) { node.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
			s.start("c")
			s.expectWaiting("c", address("c"))
			s.must(s.servers["b"].Remove(s.ctx(), address("c")))
			s.settle("abc")
			s.crash("c")
			s.expectAdvice(log.String(), "replace the disk")
		})
	}
}

func TestReplacementSurvivesAPowerCut(t *testing.T) {
	for _, delay := range []time.Duration{0, 10, 25, 50, 520} { // in milliseconds
		run(t, "abc", func(s *site) {
			s.create("abc")
			s.crash("c")
			s.replaceDisk("c", "a")
			time.Sleep(delay * time.Millisecond)
			s.cutPower("abc")
			s.start("cba")
			s.settle("abc")
		})
	}
}

func TestInterruptedJoinIsRepeatedOnANewDirectoryWithoutACommand(t *testing.T) {
	for learners, want := range map[string]string{"": "abcd", "d": "Dabc"} {
		run(t, "abc", func(s *site) {
			s.network = simnet.New(func(_, _ string) simnet.Link {
				return simnet.Link{Delay: time.Millisecond, BytesPerSecond: 100 << 10}
			})
			s.create("abc")
			large := strings.Repeat("x", 200<<10) // two seconds of a link
			_, err := s.servers["a"].Propose(s.ctx(), []byte(large))
			s.must(err)
			s.written = append(s.written, large)
			s.settle("abc")
			for range 3 {
				s.start("d")
				time.Sleep(time.Second)
				if voters := s.voters("a"); voters != "Dabc" {
					s.Fatalf("the members are %q, want one learner at d", voters)
				}
				s.crash("d")
				s.wipe("d")
			}
			s.setLearners(learners)
			s.start("d")
			s.settle(want)
		})
	}
}

// A leader of the last release adds such a learner, and may be upgraded before it removes the member.
func TestLearnerAtAMembersAddressWaitsAndSurvivesTheRemoval(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.create("abc")
		s.crash("c")
		s.wipe("c")
		s.start("c")
		s.must(s.servers["a"].AddServer(s.ctx(), raft.Member{ID: s.member("c").ID, Address: address("c"), Learner: true}))
		time.Sleep(30 * time.Second)
		s.is(s.servers["c"].Health(), raft.ErrNotAdmitted, "is the member at c:7001")
		s.must(s.servers["b"].Remove(s.ctx(), address("c")))
		s.settle("abc")
	})
}

// A new machine has received the IP address that a stale DNS record has for a member.
func TestStaleNameDelaysAJoinAndRemovesNoMember(t *testing.T) {
	run(t, "abc", func(s *site) {
		var isStale atomic.Bool
		s.tuneTransport(func(options *transport.Options) {
			listener := options.Listener.(dialer.Listener)
			dial := listener.Dial
			listener.Dial = func(ctx context.Context, network, to string) (net.Conn, error) {
				if isStale.Load() && to == address("c") {
					to = address("d")
				}
				return dial(ctx, network, to)
			}
			options.Listener = listener
		})
		s.create("abc")
		s.crash("c")
		isStale.Store(true)
		s.start("cd")
		time.Sleep(30 * time.Second)
		s.write("a")
		isStale.Store(false)
		s.settle("abcd")
	})
}

func TestClusterStartsInEveryOrderAndGrowsToFive(t *testing.T) {
	for _, order := range orders {
		run(t, "abc", func(s *site) {
			s.startSlowly(order)
			s.must(s.servers["b"].Init(s.ctx()))
			s.write("a")
			s.settle("abc")
		})
	}
	run(t, "a", func(s *site) {
		s.create("a")
		for size := 2; size <= 5; size++ {
			s.start("abcde"[size-1 : size])
			s.settle("abcde"[:size])
			s.write("a")
		}
	})
}

func TestInitRejectsAPeerThatAVolumeWasMountedOver(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.create("ab")
		s.crash("ab")
		s.unmount("a")
		s.unmount("b")
		s.start("ab")
		s.must(replacements["mounted over"](s.dir("b"), s.dir("b")+".volume"))
		time.Sleep(5 * time.Second)
		s.is(s.servers["a"].ForceInit(s.ctx()), raft.ErrStorage, "b:7001 started empty, but its directory has changed")
	})
}
