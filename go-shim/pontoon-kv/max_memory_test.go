package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

const (
	testMemoryLimit = 100_000
	oom             = "-OOM command not allowed when used memory > 'maxmemory'."
)

// withMemoryLimit runs a test on a cluster whose leader has the limit, as have the followers if isShared.
func withMemoryLimit(t *testing.T, isShared bool, test func(c simulated, s *session)) {
	simulate(t, 0, func(c simulated) {
		for node, s := range c.servers {
			if isShared || node == c.Leader() {
				s.maxMemory = testMemoryLimit
			}
		}
		test(c, c.session(c.Leader()))
	})
}

func (c simulated) session(node *raft.Node) *session {
	conn := c.socket(node)
	return &session{c.T, conn, bufio.NewReader(conn)}
}

// expect sends commands as one pipeline. Its arguments are commands and the beginnings of their replies.
func (s *session) expect(steps ...string) {
	s.Helper()
	var pipeline string
	for i := 0; i < len(steps); i += 2 {
		pipeline += pack(strings.Fields(steps[i])...)
	}
	io.WriteString(s, pipeline)
	for i := 0; i < len(steps); i += 2 {
		if got := strings.Join(s.receive(), " "); !strings.HasPrefix(got, steps[i+1]) {
			s.Errorf("%.40s: %.100s, want %s", steps[i], got, steps[i+1])
		}
	}
}

func (s *session) fill(bytes int) { s.expect("SET filler "+strings.Repeat("x", bytes), "+OK") }

func TestMemoryLimitRejectsOnlyCommandsThatAddData(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		me, you := s.openSession(), s.openSession()
		s.expect("SET a 1", "+OK", "SET b 2", "+OK", me+" 1 INCR a", ":2")
		s.fill(testMemoryLimit)
		last := c.Leader().State().LastIndex
		s.expect("SET a 3", oom, "APPEND a 3", oom, "GET a", "$1 2", "MSET c 1 d 1", oom, me+" 2 INCR a", oom, you+" 1 SET c 1", oom)
		if now := c.Leader().State().LastIndex; now != last {
			c.Errorf("rejected commands have added %d entries to the log", now-last)
		}
		s.expect(me+" 1 INCR a", ":2", you+" 1 DEL b", ":1", "EXPIRE a 1000", ":1", "CONFIG GET maxmemory", "*2 $9 maxmemory $6 100000")
		s.expect("SET c 1", oom, "DEL filler", ":1", "SET c 1", "+OK", me+" 2 INCR a", ":3")
	})
}

func TestEmptyDatabaseAcceptsWritesAfterManyOnceClients(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		const replyBytes = 4000
		s.fill(replyBytes)
		for range 2 * testMemoryLimit / replyBytes {
			s.expect(s.openSession()+" 1 GET filler", "$4000")
		}
		s.expect("DEL filler", ":1", "DBSIZE", ":0", "SET a 1", "+OK")
	})
}

func TestMemoryLimitAbortsTransactions(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		plain, watching := c.session(c.Leader()), c.session(c.Leader())
		watching.expect("WATCH a", "+OK")
		for _, early := range []*session{plain, watching} {
			early.expect("MULTI", "+OK", "DEL filler", "+QUEUED", "SET a 1", "+QUEUED")
		}
		s.fill(testMemoryLimit)
		for _, early := range []*session{plain, watching} {
			early.expect("EXEC", "-EXECABORT Transaction discarded because of: "+oom[1:], "EXISTS a filler", ":1")
		}
		s.expect("MULTI", "+OK", "DEL filler", "+QUEUED", "SET a 1", oom, "EXEC", "-EXECABORT Transaction discarded because of previous errors.")
		s.expect("MULTI", "+OK", "EXISTS a", "+QUEUED", "DEL filler", "+QUEUED", "EXEC", "*2 :0 :1", "SET a 1", "+OK")
	})
}

func TestOnlyTheLeadersMemoryLimitCounts(t *testing.T) {
	for isShared, want := range map[bool]string{true: oom, false: "+OK"} {
		withMemoryLimit(t, isShared, func(c simulated, s *session) {
			first := c.Leader()
			s.fill(testMemoryLimit)
			if err := first.TransferLeadership(c.Context(), first.State().ID%3+1); err != nil {
				c.Fatal(err)
			}
			c.session(c.Leader()).expect("SET a 1", want)
			s.expect("SET a 1", "-MOVED")
			if !isShared {
				c.session(first).expect("READONLY", "+OK", "GET a", "$1 1")
			}
		})
	}
}

func TestHealthWarnsNearTheMemoryLimit(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		for _, step := range []struct {
			percent        int
			health, metric string
		}{{89, "ok", "0"}, {91, "add data will soon be rejected", "1"}, {100, "add data are rejected", "1"}} {
			s.fill(step.percent * testMemoryLimit / 100)
			for path, want := range map[string]string{"/health": step.health, "/metrics": `pontoon_kv_warning{reason="memory"} ` + step.metric} {
				got := httptest.NewRecorder()
				c.servers[c.Leader()].statusHandler().ServeHTTP(got, httptest.NewRequest("GET", path, nil))
				if got.Code != 200 || !strings.Contains(got.Body.String(), want) {
					c.Errorf("%s at %d %%: %d %.200s", path, step.percent, got.Code, got.Body)
				}
			}
		}
	})
}

// A restored database adds up its size from nothing, so it exposes any drift of the running sum.
func TestSizeDependsOnlyOnTheContent(t *testing.T) {
	d, rng := newDatabase(), rand.New(rand.NewPCG(1, 0))
	for i := range 5000 {
		var args [][]byte
		for _, word := range append([]string{"ONCE", fmt.Sprint(rng.IntN(20)), fmt.Sprint(i)}, randomCommand(rng, true)...)[3*rng.IntN(2):] {
			args = append(args, []byte(word))
		}
		if c, _ := resolve(args); c != nil && c.has(writes) {
			d.Apply(raft.Entry{Command: encode(int64(i)*1e6, guard{}, [][][]byte{args})})
		}
	}
	var snapshot bytes.Buffer
	write, _ := d.Save()
	restored := newDatabase()
	if err := write(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := restored.Restore(raft.Snapshot{State: &snapshot}); err != nil {
		t.Fatal(err)
	}
	if got, want := d.size.Load(), restored.size.Load(); got != want || got == 0 {
		t.Errorf("the size is %d, and %d after a restore", got, want)
	}
}

func TestMemoryLimitIsLoggedOnceEachTimeItIsReached(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		var log strings.Builder
		leader, done := c.servers[c.Leader()], make(chan struct{})
		go func() {
			defer close(done)
			leader.logMemoryLimit(slog.New(slog.NewTextHandler(&log, nil)))
		}()
		for range 2 {
			s.expect("SET large "+strings.Repeat("x", testMemoryLimit), "+OK")
			time.Sleep(5 * time.Second)
			s.expect("DEL large", ":1")
			time.Sleep(5 * time.Second)
		}
		leader.node.Stop()
		<-done
		if strings.Count(log.String(), "are rejected") != 2 {
			c.Errorf("want two warnings in:\n%s", &log)
		}
	})
}

func TestCommandInfoFlagsWhatTheMemoryLimitRejects(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, _ *session) {
		for name, want := range map[string]bool{"set": true, "del": false, "get": false} {
			info, err := c.connect(c.Leader()).Do("COMMAND", "INFO", name)
			if err != nil || strings.Contains(fmt.Sprint(info), "denyoom") != want {
				c.Errorf("%s: %v, %v", name, info, err)
			}
		}
	})
}
