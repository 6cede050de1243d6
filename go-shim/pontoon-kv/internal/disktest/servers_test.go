//go:build linux && selftest

package disktest

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
)

type server struct {
	*exec.Cmd
	hasExited atomic.Bool
}

func listen(i int) string  { return fmt.Sprint("127.0.0.1:", 21000+i) }
func clients(i int) string { return listen(10 + i) }
func logFile(i int) string { return fmt.Sprint(scratch, "/stderr", i) }

func (m *machine) kv(args ...string) {
	m.Helper()
	m.run(append([]string{"pontoon-kv"}, args...)...)
}

// start starts server i of a cluster, in a directory below parent.
func (m *machine) start(parent string, i, size int) {
	peers := strings.Join([]string{listen(0), listen(1), listen(2)}[:size], ",")
	args := []string{"pontoon-kv", "-data", fmt.Sprint(parent, "/", i), "-listen", listen(i), "-clients", clients(i), "-peers", peers, "-insecure"}
	if m.fault != "" {
		systemCall, _, _ := strings.Cut(m.fault, ":")
		tracer := fmt.Sprintf("strace -D -f --seccomp-bpf -o /dev/null -e trace=%s -e inject=%s", systemCall, m.fault)
		args = append(strings.Fields(tracer), args...)
	}
	log, err := os.Create(logFile(i))
	m.must(err)
	defer log.Close()
	s := &server{Cmd: exec.Command(args[0], slices.Concat(args[1:], m.flags)...)}
	s.Stderr = log
	m.must(s.Start())
	m.servers[i] = s
	go func() {
		s.Wait()
		s.hasExited.Store(true)
	}()
}

// startAll starts the servers that do not run.
func (m *machine) startAll(parent string, size int) {
	for i := range size {
		if s := m.servers[i]; s == nil || s.hasExited.Load() {
			m.start(parent, i, size)
		}
	}
}

// bootstrap starts the servers, initializes their cluster unless that was done, and waits until all are voters.
func (m *machine) bootstrap(parent string, size int) {
	m.Helper()
	m.startAll(parent, size)
	m.await(func() error {
		if _, err := call(0, "RAFT", "INIT"); err == nil {
			return nil
		}
		return m.callAny("SET", "probe", 1)
	})
	m.mark("initialized")
	m.awaitVoters(size)
}

func (m *machine) awaitVoters(count int) {
	m.Helper()
	m.await(func() error {
		reply, _ := call(0, "RAFT", "MEMBERS")
		list := fmt.Sprintf("%s", reply)
		if strings.Count(list, " voter")+strings.Count(list, " leader") != count {
			return fmt.Errorf("the members are %s", list)
		}
		return nil
	})
}

func (m *machine) stop(i int, signal syscall.Signal) {
	m.servers[i].Process.Signal(signal)
	m.await(func() error {
		if !m.servers[i].hasExited.Load() {
			return fmt.Errorf("server %d still runs", i)
		}
		return nil
	})
	delete(m.servers, i)
}

func (m *machine) killAll() {
	for _, s := range m.servers {
		s.Process.Kill()
	}
	for i := range m.servers {
		m.stop(i, syscall.SIGKILL)
	}
}

// await waits up to a minute for an attempt to succeed.
func (m *machine) await(attempt func() error) {
	m.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			for i := range m.servers {
				m.Logf("server %d: %s", i, m.run("tail", "-n5", logFile(i)))
			}
			m.Fatal(err)
		}
	}
}

func call(i int, command string, args ...any) (any, error) {
	conn, err := redis.Dial("tcp", clients(i), redis.DialReadTimeout(30*time.Second), redis.DialWriteTimeout(30*time.Second))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.Send("READONLY"); err != nil { // so that a follower serves a read from its own data
		return nil, err
	}
	return conn.Do(command, args...)
}

func (m *machine) callAny(command string, args ...any) (err error) {
	for i := range m.servers {
		if _, err = call(i, command, args...); err == nil {
			break
		}
	}
	return err
}

// set writes a key. The command overwrites its own padding, so that only the log grows.
func (m *machine) set(key, padding int) error {
	return m.callAny("MSET", key, strings.Repeat("x", padding), key, key)
}

// burst writes the next keys concurrently, so that the leader saves them in parts.
func (m *machine) burst(count, padding int) {
	m.Helper()
	results := make([]chan error, count)
	for i := range results {
		results[i] = make(chan error, 1)
		go func(key int) { results[i] <- m.set(key, padding) }(m.written + i)
	}
	for _, result := range results {
		m.must(<-result)
		m.written++
		m.mark("write")
	}
}

// tryWrite writes the next key.
func (m *machine) tryWrite(padding int) error {
	err := m.set(m.written, padding)
	if err == nil {
		m.written++
		m.mark("write")
	}
	return err
}

func (m *machine) write(count, padding int) {
	m.Helper()
	for range count {
		m.await(func() error { return m.tryWrite(padding) })
	}
}

// lost waits until the cluster takes a write, and returns the most of the first writes that a server lacks.
func (m *machine) lost(writes int) (most int) {
	m.Helper()
	m.await(func() error { return m.callAny("SET", "probe", 1) })
	keys := []any{"probe"}
	for key := range writes {
		keys = append(keys, key)
	}
	for i := range m.servers {
		m.await(func() error {
			found, err := redis.Int(call(i, "EXISTS", keys...))
			if err == nil {
				most = max(most, len(keys)-found)
			}
			return err
		})
	}
	return most
}

func (m *machine) expect(writes int) {
	m.Helper()
	if lost := m.lost(writes); lost > 0 {
		m.Fatalf("%d of %d acknowledged writes are lost", lost, writes)
	}
}
