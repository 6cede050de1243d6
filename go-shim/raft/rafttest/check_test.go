package rafttest

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
)

// counts is a correct FSM without snapshots. Its encoding, the gob of a map, is not canonical.
type counts struct {
	mu sync.Mutex
	of map[string]int
}

func newCounts() *counts { return &counts{of: map[string]int{}} }

func (c *counts) Apply(entry raft.Entry) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	key, isReset := strings.CutPrefix(string(entry.Command), "reset ")
	if isReset {
		delete(c.of, key)
		return errors.New("reset")
	}
	c.of[key]++
	return c.of[key]
}

func (c *counts) Restore(snapshot raft.Snapshot) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of = map[string]int{}
	return gob.NewDecoder(snapshot.State).Decode(&c.of)
}

func (c *counts) encode() []byte {
	var data bytes.Buffer
	gob.NewEncoder(&data).Encode(c.of)
	return data.Bytes()
}

func (c *counts) save() (func(io.Writer) error, error) {
	data := c.encode()
	return func(w io.Writer) error { _, err := w.Write(data); return err }, nil
}

func command(random *rand.Rand) []byte {
	if random.IntN(5) == 0 {
		return fmt.Append(nil, "reset k", random.IntN(20))
	}
	return fmt.Append(nil, "k", random.IntN(20))
}

// custom is counts with other methods.
type custom struct {
	*counts
	apply   func(raft.Entry) any
	restore func(raft.Snapshot) error
}

func (c *custom) Apply(entry raft.Entry) any           { return c.apply(entry) }
func (c *custom) Restore(snapshot raft.Snapshot) error { return c.restore(snapshot) }

type saver struct {
	*custom
	save func() (func(io.Writer) error, error)
}

func (s *saver) Save() (func(io.Writer) error, error) { return s.save() }

// variant returns the Spec of a Saver that change has modified.
func variant(change func(s *saver, c *counts)) Spec[raft.FSM] {
	return Spec[raft.FSM]{Command: command, New: func(*raft.Node) raft.FSM {
		c := newCounts()
		s := &saver{&custom{c, c.Apply, c.Restore}, c.save}
		change(s, c)
		return s
	}}
}

func TestCheckAcceptsEveryFormOfFSM(t *testing.T) {
	plain := func(*raft.Node) raft.FSM { return newCounts() }
	encode := func(fsm raft.FSM) []byte { return fsm.(*counts).encode() }
	for name, spec := range map[string]Spec[raft.FSM]{
		"no snapshots":          {New: plain, Command: command, NoSnapshots: true},
		"snapshots by the host": {New: plain, Command: command, Snapshot: encode, Servers: 5},
		"lab profile":           {New: plain, Command: command, Snapshot: encode, Config: raft.Config{Profile: raft.ProfileLab}},
		"one server":            {New: plain, Command: command, Snapshot: encode, Servers: 1},
		"snapshot files":        variant(func(*saver, *counts) {}),
		"snapshots from Apply": {Command: command, New: func(node *raft.Node) raft.FSM {
			c := newCounts()
			return &custom{c, func(entry raft.Entry) any {
				result := c.Apply(entry)
				if entry.Index%25 == 0 {
					node.Snapshot(entry.Index, c.encode())
				}
				return result
			}, c.Restore}
		}},
		"lock held until the file is written": variant(func(s *saver, c *counts) {
			s.save = func() (func(io.Writer) error, error) {
				c.mu.Lock()
				return func(w io.Writer) error { defer c.mu.Unlock(); return gob.NewEncoder(w).Encode(c.of) }, nil
			}
		}),
	} {
		t.Run(name, func(t *testing.T) {
			spec.Duration = 3 * time.Minute
			Check(t, spec)
		})
	}
}

// worker applies commands in a goroutine that only Stopped ends.
type worker struct {
	*counts
	entries chan raft.Entry
	results chan any
}

func (w *worker) Apply(entry raft.Entry) any { w.entries <- entry; return <-w.results }
func (w *worker) Stopped()                   { close(w.entries) }

func TestCheckStopsEveryFSM(t *testing.T) {
	Check(t, Spec[*worker]{Command: command, Duration: time.Minute, NoSnapshots: true, New: func(*raft.Node) *worker {
		w := &worker{newCounts(), make(chan raft.Entry), make(chan any)}
		go func() {
			for entry := range w.entries {
				w.results <- w.counts.Apply(entry)
			}
		}()
		return w
	}})
}

type machine struct{ *counts }

func (m machine) Apply(command []byte) []byte {
	return fmt.Append(nil, m.counts.Apply(raft.Entry{Command: command}))
}
func (m machine) Snapshot() []byte { return m.encode() }
func (m machine) Restore(data []byte) error {
	return m.counts.Restore(raft.Snapshot{State: bytes.NewReader(data)})
}

func TestCheckAcceptsAnRSM(t *testing.T) {
	type service struct {
		*rsm.RSM
		machine machine
	}
	Check(t, Spec[service]{
		Command: command, Duration: 3 * time.Minute, NoSnapshots: true, State: func(s service) any { return s.machine },
		New: func(node *raft.Node) service {
			m := machine{newCounts()}
			r, _ := rsm.New(node, rsm.Config{Machine: m})
			return service{r, m}
		},
		Submit: func(ctx context.Context, s service, command []byte) error {
			_, err := s.Submit(ctx, command)
			return err
		},
	})
}

func TestCheckFindsPlantedFaults(t *testing.T) {
	onCommand := func(command string, f func(c *counts) any) Spec[raft.FSM] {
		return variant(func(s *saver, c *counts) {
			s.apply = func(entry raft.Entry) any {
				if string(entry.Command) == command {
					return f(c)
				}
				return c.Apply(entry)
			}
		})
	}
	large := onCommand("k7", func(c *counts) any { c.of["k7"] = rand.Int(); return nil })
	large.State = func(fsm raft.FSM) any { return []any{strings.Repeat("x", 32<<10), fsm} }
	for name, test := range map[string]struct {
		spec Spec[raft.FSM]
		want string
	}{
		"clock in a result": {
			onCommand("k3", func(*counts) any { return time.Now() }),
			`different results for the command "k3" at index \d+:\n\tserver \d.*: 2000-.*\n\tserver \d.*: 2000-`,
		},
		"random number in the state": {
			onCommand("k7", func(c *counts) any { c.of["k7"] = rand.Int(); return nil }),
			`different states after the command "k7" at index \d+:\n.*"k7":\d+.*\n.*"k7":\d+`,
		},
		"random number in a large state": {large, `different states after the command "k7" at index`},
		"order of a map": {
			onCommand("k1", func(c *counts) any {
				for key := range c.of {
					delete(c.of, key)
					break
				}
				return nil
			}),
			`different states after the command "k1"`,
		},
		"lossy snapshot": {
			variant(func(s *saver, c *counts) {
				s.save = func() (func(io.Writer) error, error) {
					lossy := &counts{of: maps.Clone(c.of)}
					delete(lossy.of, "k5")
					return lossy.save()
				}
			}),
			`the snapshot at index \d+ does not restore the state.*\n.*"k5"`,
		},
		"restore that merges": {
			variant(func(s *saver, c *counts) {
				s.restore = func(snapshot raft.Snapshot) error { return gob.NewDecoder(snapshot.State).Decode(&c.of) }
			}),
			`(?s)does not restore the state.*over an older state`,
		},
		"snapshot of the live state": {
			variant(func(s *saver, c *counts) {
				s.save = func() (func(io.Writer) error, error) {
					return func(w io.Writer) error { c.mu.Lock(); defer c.mu.Unlock(); return gob.NewEncoder(w).Encode(c.of) }, nil
				}
			}),
			`does not restore the state`,
		},
		"failing save": {
			variant(func(s *saver, _ *counts) {
				s.save = func() (func(io.Writer) error, error) { return nil, errors.New("no encoder") }
			}),
			`cannot save a snapshot after index \d+: no encoder`,
		},
		"failing restore": {
			variant(func(s *saver, _ *counts) { s.restore = func(raft.Snapshot) error { return errors.New("no decoder") } }),
			`cannot restore the snapshot at index \d+: no decoder`,
		},
		"rejected commands": {
			Spec[raft.FSM]{
				New: large.New, Command: command, Duration: time.Second,
				Submit: func(context.Context, raft.FSM, []byte) error { return errors.New("no session") },
			},
			`(?s)not every server has applied a new command.*no session`,
		},
		"forgotten snapshots": {
			Spec[raft.FSM]{New: func(*raft.Node) raft.FSM { return newCounts() }, Command: command, Duration: time.Minute},
			`snapshots are untested: set Spec.Snapshot`,
		},
		"incomplete Spec": {Spec[raft.FSM]{Command: command}, `set Spec.New`},
	} {
		t.Run(name, func(t *testing.T) { expectFailure(t, test.spec, test.want) })
	}
}

func TestSeedFixesTheCommands(t *testing.T) {
	commands := func(seed uint64) (all string) {
		spec := variant(func(*saver, *counts) {})
		spec.Duration, spec.Command = time.Minute, func(random *rand.Rand) []byte {
			c := command(random)
			if time.Now().Minute() == 0 { // the commands after the faults depend on the cluster
				all += fmt.Sprintln(time.Now(), c)
			}
			return c
		}
		if err := check(t, spec, seed); err != nil {
			t.Fatal(err)
		}
		return all
	}
	if first := commands(1); first != commands(1) || first == commands(2) {
		t.Error("the seed does not determine the commands and their times")
	}
}
