package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// The test binary is also the server. It inherits its listeners, so its ports outlast it.
func TestMain(m *testing.M) {
	if os.Getenv("BOLT_SERVER") == "" {
		os.Exit(m.Run())
	}
	peers, err := net.FileListener(os.NewFile(3, "peers"))
	check(err)
	clients, err := net.FileListener(os.NewFile(4, "clients"))
	check(err)
	config := cluster.Config{Dir: os.Args[1], Address: peers.Addr().String(), ClientAddress: clients.Addr().String(), Peers: strings.Fields(os.Args[2])}
	config.Configure = func(node *raft.Config, network *transport.Options) {
		node.SnapshotBytes, node.HeartbeatInterval = 1000, 50*time.Millisecond
		node.ElectionTimeoutMin, node.ElectionTimeoutMax = 300*time.Millisecond, 600*time.Millisecond
		network.Listener = peers
	}
	wrap := func(c *counters) raft.Saver { return mortal{c} }
	if state, _ := strconv.ParseInt(os.Getenv("BOLT_SERVER"), 10, 64); state > 0 {
		limit(&config, peers, state)
		wrap = func(c *counters) raft.Saver { return c }
	}
	run(config, clients, wrap)
}

// killPoints are the places at which a server kills itself, if the file "kill" in its directory names one.
var killPoints = []string{"before ApplyBatch", "after ApplyBatch", "before Sync", "after Sync", "during Save", "during Restore", "after Restore"}

type mortal struct{ *counters }

func (m mortal) reach(point string) {
	path := filepath.Join(filepath.Dir(m.path), "kill")
	if armed, _ := os.ReadFile(path); string(armed) == point && os.Remove(path) == nil {
		log.Print("killed ", point)
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
}

func (m mortal) ApplyBatch(entries []raft.Entry) ([]any, error) {
	m.reach("before ApplyBatch")
	defer m.reach("after ApplyBatch")
	return m.counters.ApplyBatch(entries)
}

func (m mortal) Sync(index uint64) error {
	m.reach("before Sync")
	defer m.reach("after Sync")
	return m.counters.Sync(index)
}

func (m mortal) Save() (func(io.Writer) error, error) {
	write, err := m.counters.Save()
	return func(w io.Writer) error { defer m.reach("during Save"); return write(w) }, err
}

type killer struct{ mortal }

func (k killer) Read([]byte) (int, error) { k.reach("during Restore"); return 0, io.EOF }

func (m mortal) Restore(snapshot raft.Snapshot) error {
	snapshot.State = io.MultiReader(io.LimitReader(snapshot.State, rand.Int64N(16<<10)), killer{m}, snapshot.State)
	defer m.reach("after Restore")
	return m.counters.Restore(snapshot)
}

// process is a server that is started again whenever it is killed or stopped, unless it is held.
type process struct {
	dir, peers, clients string
	listeners           []*os.File
	held                sync.Mutex
	running             atomic.Pointer[os.Process]
}

func newProcess(dir string) *process {
	p := &process{dir: dir}
	for _, address := range []*string{&p.peers, &p.clients} {
		listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		check(err)
		file, err := listener.File()
		check(err)
		*address, p.listeners = listener.Addr().String(), append(p.listeners, file)
		listener.Close()
	}
	return p
}

// start starts the server, with peers that are separated by spaces.
// If stateBytes is not 0, its link and volume are limited for such a state.
func (p *process) start(t *testing.T, id int, peers string, stateBytes int64) *process {
	var output strings.Builder
	var isOver atomic.Bool
	var supervisor sync.WaitGroup
	start := func() *exec.Cmd {
		p.held.Lock()
		defer p.held.Unlock()
		if isOver.Load() {
			return nil
		}
		command := exec.Command(os.Args[0], p.dir, peers)
		command.Env, command.ExtraFiles, command.Stderr = append(os.Environ(), fmt.Sprint("BOLT_SERVER=", stateBytes)), p.listeners, &output
		check(command.Start())
		p.running.Store(command.Process)
		return command
	}
	command := start()
	supervisor.Go(func() {
		for ; command != nil; command = start() {
			if command.Wait(); command.ProcessState.ExitCode() > 0 {
				t.Errorf("server %d has exited by itself", id)
				return
			}
		}
	})
	t.Cleanup(func() {
		p.held.Lock()
		isOver.Store(true)
		p.kill()
		p.held.Unlock()
		if supervisor.Wait(); t.Failed() {
			t.Logf("server %d:\n%s", id, &output)
		}
	})
	return p
}

func (p *process) kill() { p.running.Load().Kill() }

func (p *process) call(method, path string, result any) error {
	request, err := http.NewRequest(method, "http://"+p.clients+path, nil)
	check(err)
	response, err := (&http.Client{Timeout: 2 * time.Second}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return json.NewDecoder(response.Body).Decode(result)
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2*time.Minute + time.Duration(*stateMiB)*time.Second/4); !condition(); time.Sleep(10 * time.Millisecond) {
		if t.Failed() || time.Now().After(deadline) {
			t.Fatal("gave up waiting for ", what)
		}
	}
}

// awaitVoters waits until the last server lists all of them as voters, with both of their addresses.
func awaitVoters(t *testing.T, servers []*process) {
	t.Helper()
	until(t, "voters with their HTTP addresses", func() bool {
		var members []raft.Member
		return servers[len(servers)-1].call("GET", "/members", &members) == nil && len(members) == len(servers) &&
			!slices.ContainsFunc(servers, func(p *process) bool {
				return !slices.ContainsFunc(members, func(m raft.Member) bool { return !m.Learner && m.Address == p.peers && m.Data == p.clients })
			})
	})
}

// Each counter is incremented once, so a value of 2 is an entry that was applied twice.
func TestKilledServersApplyEachCommandOnce(t *testing.T) {
	servers := []*process{newProcess(t.TempDir()), newProcess(t.TempDir()), newProcess(t.TempDir())}
	for i, p := range servers {
		p.start(t, i+1, servers[0].peers+" "+servers[1].peers+" "+servers[2].peers, 0)
	}
	until(t, "a cluster", func() bool { // a call that timed out may have created it
		return servers[0].call("POST", "/cluster/init", new(string)) == nil || servers[0].call("GET", "/health", new(string)) == nil
	})
	awaitVoters(t, servers)

	var mu sync.Mutex
	var acknowledged []string
	// write increments new counters concurrently, until count of them are acknowledged.
	write := func(count int, at []*process) {
		t.Helper()
		goal := len(acknowledged) + count
		until(t, "writes", func() bool {
			var clients sync.WaitGroup
			for range 20 {
				clients.Go(func() {
					name, value := fmt.Sprint(rand.Uint64()), 0
					if at[rand.IntN(len(at))].call("POST", "/"+name, &value) != nil {
						return
					} else if value != 1 {
						t.Errorf("counter %s is %d", name, value)
					}
					mu.Lock()
					defer mu.Unlock()
					acknowledged = append(acknowledged, name)
				})
			}
			clients.Wait()
			return len(acknowledged) >= goal
		})
	}
	catchUp := func(p *process) (values map[string]int) {
		t.Helper()
		until(t, "a read", func() bool { values = nil; return p.call("GET", "/", &values) == nil })
		return values
	}
	for _, i := range rand.Perm(len(killPoints)) {
		point, at := killPoints[i], rand.IntN(3)
		victim, others := servers[at], slices.Delete(slices.Clone(servers), at, at+1)
		armed := []*process{victim}
		if point == "during Save" {
			armed = others
		}
		for _, p := range armed {
			check(os.WriteFile(filepath.Join(p.dir, "kill"), []byte(point), 0o600))
		}
		until(t, "a kill "+point, func() bool {
			if strings.Contains(point, "Restore") || strings.Contains(point, "Save") { // the victim must need a snapshot
				func() {
					victim.held.Lock()
					defer victim.held.Unlock()
					victim.kill()
					write(120, others)
				}()
			} else {
				time.AfterFunc(rand.N(50*time.Millisecond), servers[rand.IntN(3)].kill)
				write(40, servers)
			}
			catchUp(victim)
			return slices.ContainsFunc(armed, func(p *process) bool {
				_, err := os.Stat(filepath.Join(p.dir, "kill"))
				return err != nil
			})
		})
		for _, p := range armed {
			os.Remove(filepath.Join(p.dir, "kill"))
		}
	}
	for _, p := range servers {
		p.kill()
	}
	until(t, "equal states", func() bool { // a request that timed out may still be committed in between
		first := catchUp(servers[0])
		return maps.Equal(first, catchUp(servers[1])) && maps.Equal(first, catchUp(servers[2]))
	})
	values := catchUp(servers[0])
	for _, name := range slices.Concat(acknowledged, slices.Collect(maps.Keys(values))) {
		if values[name] != 1 {
			t.Fatalf("counter %s is %d", name, values[name])
		}
	}
}
