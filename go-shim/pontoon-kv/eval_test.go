package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// addScript is an increment that loses updates unless the script is atomic.
const addScript = "return redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) + 1)"

func (s *session) expectCall(want string, args ...string) {
	s.Helper()
	if got := s.call(args...); !strings.HasPrefix(got, want) {
		s.Errorf("%.100q: %.200s, want %s", args, got, want)
	}
}

func TestScriptsAreAtomicAgainstEveryKindOfWrite(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		const rounds = 30
		var clients sync.WaitGroup
		for _, increment := range []func(conn redis.Conn){
			func(conn redis.Conn) { conn.Do("INCR", "n") },
			func(conn redis.Conn) { conn.Do("EVAL", addScript, 1, "n") },
			func(conn redis.Conn) { conn.Do("EVAL", strings.ReplaceAll(addScript, "KEYS[1]", "'n'"), 0) },
			func(conn redis.Conn) {
				conn.Send("MULTI")
				conn.Send("DECR", "n")
				conn.Send("EVAL", addScript, 1, "n")
				conn.Send("INCR", "n")
				conn.Do("EXEC")
			},
			func(conn redis.Conn) { incrementWithWatch(conn, "SET", "n") },
			func(conn redis.Conn) { incrementWithWatch(conn, "EVAL", "redis.call('set', 'n', ARGV[1])", 0) },
		} {
			for range 2 {
				conn := c.connect(c.Leader())
				clients.Go(func() {
					for range rounds {
						increment(conn)
					}
				})
			}
		}
		clients.Wait()
		c.session(c.Leader()).expect("GET n", fmt.Sprint("$3 ", 12*rounds))
	})
}

// incrementWithWatch appends the new value of n to a command, and repeats that until the transaction succeeds.
func incrementWithWatch(conn redis.Conn, command string, args ...any) {
	for result, err := any(nil), error(nil); result == nil && err == nil; result, err = conn.Do("EXEC") {
		conn.Do("WATCH", "n")
		n, _ := redis.Int(conn.Do("GET", "n"))
		conn.Send("MULTI")
		conn.Send(command, append(args, n+1)...)
	}
}

// Each script depends on keys that other clients change all the time.
func TestBusyKeysDoNotStarveAScript(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		var isOver atomic.Bool
		var writers sync.WaitGroup
		for i := range 8 {
			conn := c.connect(c.Leader())
			writers.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				for !isOver.Load() {
					n, _ := redis.Int(conn.Do("INCR", "n"))
					conn.Do("SET", fmt.Sprint("k", n), 1, "PX", 3)
					conn.Do("SET", fmt.Sprint("k", n+20), 1, "PX", 100)
				}
			})
		}
		s := c.session(c.Leader())
		for _, source := range []string{
			"redis.call('incr', 'n') return 1", "redis.call('get', 'n') return 1", "redis.call('set', 'size', #redis.call('keys', '*')) return 1",
			"local n = redis.call('get', 'n') for i = 0, 30 do redis.call('append', 'k' .. n + i, 0) end return 1",
		} {
			for range 10 {
				began := time.Now()
				if s.expectCall(":1", "EVAL", source, "0"); time.Since(began) > 200*time.Millisecond {
					c.Errorf("%s takes %v", source, time.Since(began))
				}
			}
		}
		isOver.Store(true)
		writers.Wait()
	})
}

func TestScriptsOfManyClientsShareAnEntry(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		before := c.Leader().State().LastIndex
		var clients sync.WaitGroup
		for range 50 {
			conn := c.connect(c.Leader())
			clients.Go(func() { conn.Do("EVAL", addScript, 1, "n") })
		}
		clients.Wait()
		c.session(c.Leader()).expect("GET n", "$2 50")
		if entries := c.Leader().State().LastIndex - before; entries > 3 {
			c.Errorf("%d entries", entries)
		}
	})
}

// runDraft executes commands on a new draft.
func runDraft(d *database, lines ...string) *draft {
	d.clock.Lead()
	scripts := newDraft(d, func() error { return nil })
	for _, args := range parseLines(lines...) {
		scripts.run(lookup(args[0]), args)
	}
	return scripts
}

func TestDraftFailsOnceTheLogHasExpiredItsKey(t *testing.T) {
	d, now := newDatabase(), time.Now().Add(time.Hour).UnixMilli()
	do(d, now, "SET lock me PX 60000")
	extension := runDraft(d, "PEXPIRE lock 600000")
	hasFailedAt := func(later int64) bool {
		do(d, now+later, "GET lock")
		d.clock.Lead() // the leader's clock has moved on too
		return d.hasFailed(&extension.watch)
	}
	if hasFailedAt(59_999) {
		t.Error("the draft fails before the key has expired")
	}
	if !hasFailedAt(60_000) {
		t.Error("the draft would revive a key that a client has seen expired")
	}
}

func TestDraftFailsOnceTheLogHasExpiredAKeyThatItListedOrCounted(t *testing.T) {
	for _, read := range []string{"KEYS *", "SCAN 0 COUNT 100000", "DBSIZE"} {
		d, now := newDatabase(), time.Now().Add(time.Hour).UnixMilli()
		do(d, now, "SET lock me PX 60000")
		listing := runDraft(d, read)
		do(d, now+59_999, "GET lock")
		if d.clock.Lead(); d.hasFailed(&listing.watch) {
			t.Errorf("%s: the draft fails before the key has expired", read)
		}
		for range shardCount {
			do(d, now+60_000, "GET lock")
		}
		if d.clock.Lead(); !d.hasFailed(&listing.watch) {
			t.Errorf("%s: the draft still has a key that a client has seen expired", read)
		}
	}
}

func TestScriptThatFindsAKeyExpiredDeletesIt(t *testing.T) {
	d := newDatabase()
	do(d, time.Now().Add(-time.Hour).UnixMilli(), "SET lock me PX 1000")
	for _, read := range []string{"GET lock", "KEYS *"} {
		if effects := fmt.Sprintf("%s", runDraft(d, read).effects()); effects != "[[del lock]]" {
			t.Errorf("%s: the effects are %s, so a leader with a slower clock would have the key again", read, effects)
		}
	}
}

func TestLifetimeFromAScriptSurvivesACorrectedClock(t *testing.T) {
	d, now := newDatabase(), time.Now().UnixMilli()
	do(d, now+3_600_000, "SET a 1")
	do(d, now, "SET a 1")
	scripts := runDraft(d, "SET lock me EX 1000")
	apply(d, encode(scripts.view.latest, guard{}, scripts.effects()))
	if got := do(d, scripts.view.latest, "TTL lock"); got != ":1000" {
		t.Errorf("the TTL is %s", got)
	}
}

func TestScriptBeyondALimitWritesNothing(t *testing.T) {
	t.Parallel()
	s := connect(t, alone(t, ""))
	s.expect("SET old 1", "+OK")
	const writes = "redis.call('incr', 'old') redis.call('flushall') redis.call('set', 'new', 1) "
	for _, excess := range []string{
		"string.rep('x', 2^30)", "local t = {} t[1] = t return t", "local function f() return 1 + f() end pcall(f)",
		"redis.pcall('set', 'k', string.rep('x', 2^24 + 1))",
		"for i = 1, 4 do redis.pcall('set', i, string.rep('x', 2^23)) end",
		"local k = string.rep('k', 1e4) redis.call('set', k, 1) redis.call('keys', k)",
	} {
		io.WriteString(s, pack("EVAL", addScript, "1", "n")+pack("EVAL", writes+excess, "0"))
		if first, second := s.receive()[0], s.receive()[0]; first != "+OK" || !strings.HasPrefix(second, "-ERR the script exceeds the limit of") {
			t.Errorf("%s: %s, %s", excess, first, second)
		}
		s.expect("MULTI", "+OK", "INCR old", "+QUEUED")
		s.expectCall("+QUEUED", "EVAL", writes+excess, "0")
		s.expect("EXEC", "-EXECABORT Transaction discarded because of: ERR the script exceeds", "MGET old new", "*2 $1 1 $-1")
	}
	s.expect("GET n", "$1 6", "DBSIZE", ":2")
}

func TestTransactionCannotKeepEveryValueThatItsScriptsWrite(t *testing.T) {
	t.Parallel()
	s := connect(t, alone(t, ""))
	s.expect("MULTI", "+OK", "EVAL redis.call('set','k',('x'):rep(2^22)) 0", "+QUEUED", "MGET"+strings.Repeat(" k", 8), "+QUEUED")
	s.expect("EXEC", "-EXECABORT Transaction discarded because of: ERR "+errTransactionReply.Error(), "EXISTS k", ":0")
}

func TestPlainCommandsContinueWhileAScriptRuns(t *testing.T) {
	t.Parallel()
	server := newLoneServer(t, "")
	endless, plain := pipeTo(t, server), pipeTo(t, server)
	isReading := func() bool {
		server.db.mu.RLock()
		defer server.db.mu.RUnlock()
		return len(server.db.watches) > 0
	}
	io.WriteString(endless, pack("EVAL", "redis.call('incr', KEYS[1]) while true do end", "1", "n"))
	(&cluster{T: t}).until("the script runs", isReading)
	if plain.expect("INCR n", ":1", "GET n", "$1 1"); !isReading() {
		t.Error("the commands have waited for the script")
	}
	if got := endless.receive()[0]; !strings.Contains(got, "limit of 1s for its running time") {
		t.Error(got)
	}
}

func TestConnectionClosesIfTheOutcomeOfAScriptIsUnknown(t *testing.T) {
	for name, request := range map[string]string{
		"pipeline":    pack("PING") + pack("EVAL", addScript, "1", "n") + pack("PING"),
		"transaction": pack("MULTI") + pack("EVAL", addScript, "1", "n") + pack("EXEC") + pack("PING"),
	} {
		simulate(t, 0, func(c simulated) {
			leader := c.Leader()
			c.session(leader).expect("SET n 0", "+OK")
			c.Network.Isolate(leader.State().ID, true)
			socket := c.socket(leader)
			io.WriteString(socket, request)
			if got, _ := io.ReadAll(socket); string(got) != "+PONG\r\n" && string(got) != "+OK\r\n+QUEUED\r\n" {
				c.Errorf("%s: %q", name, got)
			}
		})
	}
}

func TestScriptThatIsNotExecutedCausesNoFallback(t *testing.T) {
	check := func(connect func() *session, cause string) {
		named, unnamed := connect(), connect()
		named.expect("CLIENT SETINFO LIB-NAME redis-py", "+OK")
		named.expectCall("-LOADING "+cause, "EVAL", addScript, "1", "n")
		named.expect("EVAL redis.call('incr','n') 0", "-"+cause, "INCR n", "-"+cause)
		unnamed.expectCall("-LOADING "+cause, "EVAL", djangoIncrement, "1", "n", "1")
		unnamed.expectCall("-"+cause, "EVAL", addScript, "1", "n")
	}
	withMemoryLimit(t, true, func(c simulated, s *session) {
		s.fill(testMemoryLimit)
		check(func() *session { return c.session(c.Leader()) }, "OOM")
		follower := c.Nodes[c.Leader().State().ID%3+1]
		c.Network.Isolate(follower.State().ID, true)
		c.Until("the follower knows no leader", func() bool { return !follower.State().HasLeader })
		check(func() *session { return c.session(follower) }, "TRYAGAIN")
	})
}

func TestRedirectOfAScriptReachesClusterClients(t *testing.T) {
	c := &connection{arrived: 1, in: bufio.NewReader(nil), library: []byte("redis-py")}
	for source, want := range map[string]string{addScript: "MOVED 1 a:1", djangoIncrement: "LOADING MOVED 1 a:1"} {
		got := c.withoutFallback([][]byte{[]byte("EVAL"), []byte(source), []byte("0")}, failure("MOVED 1 a:1"))
		if string(got.data) != want {
			t.Errorf("%s: got %s", source, got.data)
		}
	}
}

func TestMemoryLimitLetsScriptsDelete(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		s.fill(testMemoryLimit)
		s.expectCall(oom, "EVAL", "#!lua\nreturn 1", "0")
		s.expectCall("+OK", "EVAL", "#!lua flags=allow-oom\n"+addScript, "1", "n")
		const set = "EVAL return(redis.call('set','a',1)) 0"
		s.expect(set, oom, "EVAL return(redis.call('del','filler')) 0", ":1", set, "+OK")
	})
}

func TestScriptCannotPassTheMemoryLimitAfterAWrite(t *testing.T) {
	withMemoryLimit(t, true, func(c simulated, s *session) {
		s.expect("SET old 1", "+OK")
		s.fill(testMemoryLimit)
		const replace = "EVAL redis.call('del','old');redis.pcall('set','new',1) 0"
		s.expect(replace, oom, "MULTI", "+OK", replace, "+QUEUED", "EXEC", "-EXECABORT Transaction discarded because of: OOM")
		s.expect("MGET old new", "*2 $1 1 $-1")
	})
}

func TestScriptOfAClientThatHasGoneDoesNotStart(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		server, s := c.servers[c.Leader()], c.session(c.Leader())
		s.expect("SET n 0", "+OK")
		server.scripts.isRunning = true // as during a long script
		for _, request := range []string{pack("EVAL", addScript, "1", "n"), pack("MULTI") + pack("EVAL", addScript, "1", "n") + pack("EXEC")} {
			gone := c.socket(c.Leader())
			io.WriteString(gone, request)
			gone.Close()
		}
		io.WriteString(s, pack("EVAL", addScript, "1", "n"))
		time.Sleep(time.Second)
		server.runScripts()
		s.receive()
		s.expect("GET n", "$1 1")
	})
}

// halfClosed is a connection whose client has sent its input, and still reads.
type halfClosed struct {
	net.Conn
	input io.Reader
}

func (h halfClosed) Read(b []byte) (int, error) { return h.input.Read(b) }

func TestHalfClosedClientLearnsThatItsScriptDidNotStart(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		server := c.servers[c.Leader()]
		server.scripts.isRunning = true // as during a long script
		near, far := net.Pipe()
		defer near.Close()
		go server.serve(halfClosed{far, strings.NewReader(pack("EVAL", addScript, "1", "n"))}, nil)
		time.Sleep(time.Second)
		server.runScripts()
		if reply, _ := io.ReadAll(near); !strings.HasPrefix(string(reply), "-TRYAGAIN") {
			c.Errorf("the reply is %q", reply)
		}
	})
}

func TestUnknownCommandOfAScriptIsNamed(t *testing.T) {
	t.Parallel()
	connect(t, alone(t, "")).expect("EVAL redis.call('hget') 0", "-ERR Unknown Redis command called from script: 'hget'")
}

func TestNewLeaderLacksTheScriptButHasItsWrites(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		old := c.Leader()
		sum, _ := redis.String(c.connect(old).Do("SCRIPT", "LOAD", addScript))
		c.session(old).expect("EVALSHA "+sum+" 1 n", "+OK")
		next := old.State().ID%3 + 1
		if err := old.TransferLeadership(c.Context(), next); err != nil {
			c.Fatal(err)
		}
		c.Until("the transfer", func() bool { return c.servers[c.Nodes[next]].checkLeader() == nil })
		c.session(c.Nodes[next]).expect("EVALSHA "+sum+" 1 n", "-NOSCRIPT", "GET n", "$1 1")
	})
}

func pipeTo(t *testing.T, s *server) *session {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	go s.serve(far, nil)
	return &session{t, near, bufio.NewReader(near)}
}
