package cluster_test

import (
	"errors"
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
)

func TestInitDoesNotReplaceALargerDatabase(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.written = []string{"only copy"}
		s.startWith("a", true)
		s.startWith("b", true, s.written...)
		s.startWith("c", true)
		s.is(s.servers["a"].Init(s.ctx()), raft.ErrConfig, "the FSM at "+address("b")+" has more data")
		s.is(s.servers["c"].ForceInit(s.ctx()), raft.ErrConfig, "run the init on that server")
		s.must(s.servers["b"].Init(s.ctx()))
		s.settle("abc")
	})
}

func TestInitOnAnFSMInMemoryDoesNotReplaceADatabase(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.startWith("a", false)
		s.startWith("b", true, "only copy")
		s.is(s.servers["a"].Init(s.ctx()), raft.ErrConfig, "has more data")
	})
}

// The silent server c makes each round of questions slow.
func TestForceInitDoesNotReplaceTheDatabaseOfAPeerThatStartsMeanwhile(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.down.Store("c", true)
		s.startWith("a", true)
		time.Sleep(5 * time.Second)
		server, ctx, result := s.servers["a"], s.ctx(), make(chan error, 1)
		go func() { result <- server.ForceInit(ctx) }()
		time.Sleep(time.Second)
		s.startWith("b", true, "only copy")
		s.is(<-result, raft.ErrConfig, "has more data")
	})
}

func TestConcurrentInitSucceedsOnTheServerWithMoreData(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.written = []string{"only copy"}
		s.startWith("a", true)
		s.startWith("b", true, s.written...)
		rejected, ctx := make(chan error), s.ctx()
		go func() { rejected <- s.servers["a"].Init(ctx) }()
		err := s.servers["b"].Init(ctx)
		s.is(<-rejected, raft.ErrConfig, "has more data")
		s.must(err)
		s.settle("ab")
	})
}

// nodeUser waits in Save until the program has given it the node, as the comment of raft.FSM advises.
type nodeUser struct {
	durableList
	hasNode chan struct{}
}

func (u *nodeUser) Save() (func(io.Writer) error, error) {
	<-u.hasNode
	return u.durableList.Save()
}

func TestSaveMayWaitUntilOpenHasReturned(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.startWith("a", true)
		fsm := &nodeUser{durableList{list: list{commands: []string{"only copy"}}}, make(chan struct{})}
		s.fsm = fsm
		handover := time.AfterFunc(10*time.Second, func() { close(fsm.hasNode) })
		s.start("b")
		if !handover.Stop() {
			s.Fatal("Open has waited for Save")
		}
		handover.Reset(10 * time.Second)
		s.is(s.servers["a"].Init(s.ctx()), raft.ErrConfig, "has more data")
		s.must(s.servers["b"].Init(s.ctx()))
	})
}

// endlessList has a state that is too large to be read at a start.
type endlessList struct{ durableList }

func (*endlessList) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) (err error) {
		for page := make([]byte, 5000); err == nil; {
			_, err = w.Write(page)
		}
		return err
	}, nil
}

func TestEmptyServerReadsOnlyTheBeginningOfALargeDatabase(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.startWith("a", true, "small")
		s.fsm = &endlessList{}
		s.start("b")
		s.is(s.servers["a"].Init(s.ctx()), raft.ErrConfig, "has more data")
	})
}

// hookedList uses its hook for each Save that the hook does not leave to the list by returning nil and nil.
type hookedList struct {
	durableList
	hook  func(call int) (func(io.Writer) error, error)
	calls int
}

func (h *hookedList) Save() (func(io.Writer) error, error) {
	h.calls++
	if write, err := h.hook(h.calls); write != nil || err != nil {
		return write, err
	}
	return h.durableList.Save()
}

func (s *site) startHooked(host string, hook func(call int) (func(io.Writer) error, error), commands ...string) {
	s.Helper()
	fsm := &hookedList{hook: hook}
	fsm.commands, s.fsm = commands, fsm
	s.start(host)
	s.fsm, s.lists[host] = nil, &fsm.list
}

// slowFirstSave writes 1 MiB per second until a write fails.
func slowFirstSave(call int) (func(io.Writer) error, error) {
	if call > 1 {
		return nil, nil
	}
	return func(w io.Writer) (err error) {
		for page := make([]byte, 1<<20); err == nil; {
			time.Sleep(time.Second)
			_, err = w.Write(page)
		}
		return err
	}, nil
}

func TestStopAbortsTheMeasurement(t *testing.T) {
	run(t, "a", func(s *site) {
		s.startHooked("a", slowFirstSave)
		time.Sleep(time.Second / 2)
		began := time.Now()
		s.crash("a")
		if took := time.Since(began); took > time.Second {
			s.Errorf("Close took %v", took)
		}
	})
}

func TestJoinAbortsTheMeasurement(t *testing.T) {
	run(t, "a", func(s *site) {
		s.create("a")
		s.startHooked("b", slowFirstSave)
		s.settle("ab")
	})
}

func TestInitReportsNoOtherInitThatMustFail(t *testing.T) {
	for _, saveTime := range []time.Duration{0, 10 * time.Second} {
		run(t, "abc", func(s *site) {
			s.startWith("a", true)
			s.startWith("b", true)
			s.startHooked("c", func(int) (func(io.Writer) error, error) { time.Sleep(saveTime); return nil, nil }, "only copy")
			rejected, ctx := make(chan error, 1), s.ctx()
			go func() { rejected <- s.servers["a"].Init(ctx) }()
			err := s.servers["b"].Init(ctx)
			s.is(<-rejected, raft.ErrConfig, "has more data")
			s.is(err, raft.ErrConfig, "has more data")
		})
	}
}

func TestInitReportsAnExistingClusterBeforeALargerDatabase(t *testing.T) {
	run(t, "c", func(s *site) {
		s.create("c")
		s.peers = "abc"
		s.down.Store("bc", true)
		s.down.Store("cb", true)
		s.startWith("b", true, "old data")
		s.startWith("a", true)
		s.is(s.servers["a"].Init(s.ctx()), cluster.ErrInitialized, "")
	})
}

func TestInitReplacesNoDatabaseWhoseSaveHasFailed(t *testing.T) {
	busy := errors.New("busy")
	for name, failure := range map[string]func() (func(io.Writer) error, error){
		"declined":    func() (func(io.Writer) error, error) { return nil, busy },
		"write fails": func() (func(io.Writer) error, error) { return func(io.Writer) error { return busy }, nil },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "ab", func(s *site) {
				var works atomic.Bool
				s.written = []string{"only copy"}
				s.startWith("a", true)
				s.startHooked("b", func(int) (func(io.Writer) error, error) {
					if works.Load() {
						return nil, nil
					}
					return failure()
				}, s.written...)
				s.is(s.servers["a"].Init(s.ctx()), raft.ErrSnapshotFailed, address("b")+": busy")
				s.is(s.servers["b"].Init(s.ctx()), raft.ErrSnapshotFailed, address("b")+": busy")
				works.Store(true)
				s.is(s.servers["a"].Init(s.ctx()), raft.ErrConfig, "has more data")
				s.must(s.servers["b"].Init(s.ctx()))
				s.settle("ab")
			})
		})
	}
}

func TestInitDoesNotWaitForAPeerThatStoppedDuringItsMeasurement(t *testing.T) {
	run(t, "ab", func(s *site) {
		s.startWith("a", true)
		s.startHooked("b", func(int) (func(io.Writer) error, error) { runtime.Goexit(); return nil, nil })
		s.is(s.servers["a"].Init(s.ctx()), raft.ErrSnapshotFailed, "Goexit")
	})
}
