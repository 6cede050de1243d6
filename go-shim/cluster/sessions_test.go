package cluster_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/rsm"
)

// tally is an rsm.Machine that counts the executions of each command, and returns the command. An empty
// command returns the counts.
type tally map[string]int

func (t *tally) Apply(command []byte) []byte {
	if len(command) == 0 {
		return t.Snapshot()
	}
	(*t)[string(command)]++
	return command
}

func (t *tally) Snapshot() []byte {
	encoded, _ := json.Marshal(t)
	return encoded
}

func (t *tally) Restore(snapshot []byte) error {
	clear(*t)
	return json.Unmarshal(snapshot, t)
}

// service runs package rsm on a site without any option, and has clients that never restart.
type service struct {
	*site
	ctx     context.Context
	clients sync.WaitGroup

	ignoresSnapshots bool

	mu           sync.Mutex
	replicas     []*rsm.RSM // of the cluster that runs
	generation   int        // counts the clusters
	acknowledged map[string]int
	commands     int
}

func (s *service) startCluster() {
	var replicas []*rsm.RSM
	for _, host := range hosts("abc") {
		var server struct{ *cluster.Server }
		replica, err := rsm.New(&server, rsm.Config{Machine: &tally{}})
		s.must(err)
		s.fsm = replica
		if s.ignoresSnapshots {
			s.fsm = withoutSnapshot{replica}
		}
		s.start(host)
		server.Server, replicas = s.servers[host], append(replicas, replica)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replicas = replicas
	s.generation++
}

func (s *service) replica(attempt int) (replica *rsm.RSM, generation int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replicas[attempt%len(s.replicas)], s.generation
}

func (s *service) newCommand() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands++
	return strconv.Itoa(s.commands)
}

// runClient follows the guide: it retries with the same serial number, and opens a session after ErrNoSession.
func (s *service) runClient(pause time.Duration) {
	var client, serial uint64
	command := s.newCommand()
	for attempt := 0; s.ctx.Err() == nil; attempt++ {
		replica, generation := s.replica(attempt)
		if serial == 0 {
			var err error
			if client, err = replica.Open(s.ctx); err == nil {
				serial = 1
			}
			time.Sleep(pause)
			continue
		}
		result, err := replica.SubmitOnce(s.ctx, client, serial, []byte(command))
		switch {
		case err == nil:
			if string(result) != command {
				s.Errorf("cluster %d acknowledges command %s with the result of %s", generation, command, result)
			}
			s.mu.Lock()
			s.acknowledged[command] = generation
			s.mu.Unlock()
			serial, command = serial+1, s.newCommand()
		case errors.Is(err, rsm.ErrNoSession):
			serial, command = 0, s.newCommand()
		case errors.Is(err, rsm.ErrOutdated):
			s.Errorf("cluster %d has another client in session %d", generation, client)
			return
		}
		time.Sleep(pause)
	}
}

// addClients opens sessions one after the other, so that they take most of the next log indexes.
func (s *service) addClients(count int) {
	for i := range count {
		s.clients.Go(func() { s.runClient(time.Duration(2000+150*i) * time.Millisecond) })
	}
}

// checkExecutions compares the running cluster's state with what that cluster has acknowledged so far.
func (s *service) checkExecutions(leastCommands int) {
	s.Helper()
	replica, generation := s.replica(0)
	var commands []string
	s.mu.Lock()
	for command, by := range s.acknowledged {
		if by == generation {
			commands = append(commands, command)
		}
	}
	s.mu.Unlock()
	encoded, err := replica.Submit(s.site.ctx(), nil)
	s.must(err)
	executions := tally{}
	s.must(executions.Restore(encoded))
	for _, command := range commands {
		if executions[command] == 0 {
			s.Errorf("cluster %d has acknowledged command %s without executing it", generation, command)
		}
	}
	for command, count := range executions {
		if count > 1 {
			s.Errorf("cluster %d has executed command %s %d times", generation, command, count)
		}
	}
	if len(commands) < leastCommands {
		s.Errorf("cluster %d has acknowledged only %d commands", generation, len(commands))
	}
}

// Each new cluster lacks the sessions of the one before, and opens others at the same log indexes.
func TestClientsOutliveTwoRestoresAndARecovery(t *testing.T) {
	run(t, "abc", func(site *site) {
		ctx, cancel := context.WithCancel(site.Context())
		s := &service{site: site, ctx: ctx, acknowledged: map[string]int{}}
		defer s.clients.Wait()
		defer cancel()
		s.startCluster()
		s.must(s.servers["a"].Init(site.ctx()))
		var backup bytes.Buffer
		_, err := s.servers["a"].Backup(site.ctx(), &backup)
		s.must(err)

		const newClients = 16
		serve := func() {
			s.addClients(newClients)
			time.Sleep(15 * time.Second)
			s.checkExecutions(newClients * s.generation)
		}
		serve()
		for _, host := range hosts("ab") {
			s.crash("abc")
			s.wipe("abc")
			_, err := cluster.Restore(s.dir(host), address(host), bytes.NewReader(backup.Bytes()))
			s.must(err)
			s.startCluster()
			if host == "b" { // the survivor of the recovery misses this cluster's sessions
				s.until("c has joined", func() bool { return s.voters("c") == "abc" })
				s.crash("c")
			}
			serve()
		}
		s.crash("ab")
		s.wipe("ab")
		s.must(cluster.Recover(s.dir("c"), address("c")))
		s.startCluster()
		serve()
	})
}

func TestClientsOutliveASecondInit(t *testing.T) {
	run(t, "abc", func(site *site) {
		ctx, cancel := context.WithCancel(site.Context())
		s := &service{site: site, ctx: ctx, acknowledged: map[string]int{}}
		defer s.clients.Wait()
		defer cancel()
		const newClients = 16
		for range 2 {
			s.startCluster()
			s.must(s.servers["a"].Init(site.ctx()))
			s.addClients(newClients)
			time.Sleep(15 * time.Second)
			s.checkExecutions(newClients * s.generation)
			s.crash("abc")
			s.wipe("abc")
		}
	})
}

// withoutSnapshot is an RSM that starts empty on a directory of another FSM.
type withoutSnapshot struct{ *rsm.RSM }

func (withoutSnapshot) Restore(snapshot raft.Snapshot) error {
	_, err := io.Copy(io.Discard, snapshot.State)
	return err
}

func TestClusterOfAnEarlierReleaseKeepsIndexesAsClientIDs(t *testing.T) {
	root := unpack(t, "testdata/542ceaf8.tar.gz")
	run(t, "abc", func(site *site) {
		site.root = root
		s := &service{site: site, ignoresSnapshots: true}
		s.startCluster()
		time.Sleep(10 * time.Second) // for the election
		before := s.servers["a"].State().LastIndex
		client, err := s.replicas[1].Open(site.ctx())
		s.must(err)
		_, err = s.replicas[2].SubmitOnce(site.ctx(), client, 1, []byte("pay"))
		s.must(err)
		got, want := fmt.Sprint(client, s.servers["a"].State().LastIndex), fmt.Sprint(before+1, before+2)
		if got != want {
			s.Errorf("the client ID and the last index are %s, want %s", got, want)
		}
	})
}

func (s *service) until(what string, condition func() bool) {
	s.Helper()
	for deadline := time.Now().Add(20 * time.Second); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatalf("after 20 s it is still not true that %s", what)
		}
	}
}
