package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	loopback = "127.0.0.1"
	// waitTimeout limits the wait for elections or a restart.
	waitTimeout = 2 * time.Minute
	// pollInterval is also the resolution of restart times.
	pollInterval = 10 * time.Millisecond
)

// cluster is a running system.
type cluster struct {
	*system
	shape
	dir           string
	members       []*member
	profilePrefix string // of the current row's CPU profiles; empty for none
}

// member is a server in a process of its own.
type member struct {
	id          int // from 1
	dir         string
	address     string // for clients
	raftAddress string
	link        *link         // in front of raftAddress; nil if the shape has none
	process     *exec.Cmd     // nil after kill
	exited      chan struct{} // closed when the process has exited
	client      client
	isFrozen    bool
	syncs       syncDelay // only if the shape delays them
}

func (m *member) dataDir() string    { return filepath.Join(m.dir, "data") }
func (m *member) tlsDir() string     { return filepath.Join(m.dir, "tls") }
func (m *member) outputFile() string { return filepath.Join(m.dir, "output") }

// peerAddress is where the other members reach this one.
func (m *member) peerAddress() string {
	if m.link != nil {
		return m.link.listener.Addr().String()
	}
	return m.raftAddress
}

// startCluster starts servers with empty directories, and waits until each group has a leader.
// The caller must stop the cluster, also after an error.
func startCluster(ctx context.Context, s *system, shape shape, work string) (c *cluster, err error) {
	c = &cluster{system: s, shape: shape}
	if c.dir, err = os.MkdirTemp(work, "cluster-"); err != nil {
		return c, err
	}
	addresses, err := freeAddresses(3 * shape.servers)
	if err != nil {
		return c, err
	}
	for i := range shape.servers {
		m := &member{id: i + 1, dir: filepath.Join(c.dir, fmt.Sprint(i+1)), address: addresses[3*i], raftAddress: addresses[3*i+1]}
		c.members = append(c.members, m)
		if err := os.MkdirAll(m.dataDir(), 0o700); err != nil {
			return c, err
		}
		if shape.hasLinks {
			if m.link, err = newLink(addresses[3*i+2], m.raftAddress); err != nil {
				return c, err
			}
		}
	}
	if err := writeCertificates(c.members); err != nil {
		return c, err
	}
	for _, m := range c.members {
		if err := c.start(m); err != nil {
			return c, err
		}
	}
	if s.initialize != nil {
		if err := s.initialize(ctx, c); err != nil {
			return c, err
		}
	}
	_, err = c.leaders(ctx)
	return c, err
}

// freeAddresses returns loopback addresses that have no listener.
func freeAddresses(n int) ([]string, error) {
	addresses := make([]string, n)
	for i := range addresses {
		l, err := net.Listen("tcp", net.JoinHostPort(loopback, "0"))
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses[i] = l.Addr().String()
	}
	return addresses, nil
}

// start starts or restarts a member. It gets a process group of its own, because Redis forks.
func (c *cluster) start(m *member) error {
	if err := m.link.resume(); err != nil {
		return err
	}
	output, err := os.Create(m.outputFile())
	if err != nil {
		return err
	}
	defer output.Close()
	process, exited := exec.Command(c.program, c.args(c, m)...), make(chan struct{})
	process.Stdout, process.Stderr, process.SysProcAttr = output, output, processAttributes()
	started := make(chan error)
	go func() {
		var err error
		if c.delaysSyncs {
			err = m.syncs.intercept()
		}
		if err == nil {
			err = process.Start()
		}
		started <- err
		_ = process.Wait()
		close(exited)
	}()
	if err := <-started; err != nil {
		return err
	}
	m.process, m.exited = process, exited
	m.client, err = c.dial(m.address)
	return err
}

// kill sends SIGKILL and waits for the process to exit.
func (m *member) kill() {
	m.link.refuse()
	if m.client != nil {
		m.client.close()
	}
	if m.process != nil && !m.hasCrashed() {
		_ = syscall.Kill(-m.process.Process.Pid, syscall.SIGKILL)
		<-m.exited
	}
	m.client, m.process, m.isFrozen = nil, nil, false
}

// freeze sends SIGSTOP, so the connections stay open and nothing replies.
func (m *member) freeze() {
	_ = syscall.Kill(-m.process.Process.Pid, syscall.SIGSTOP)
	m.isFrozen = true
}

// hasCrashed reports whether the process has exited without being killed.
func (m *member) hasCrashed() bool {
	select {
	case <-m.exited:
		return m.process != nil
	default:
		return false
	}
}

// stop kills the members and removes their data.
func (c *cluster) stop() {
	c.kill()
	_ = os.RemoveAll(c.dir)
}

// kill kills the members and keeps their data.
func (c *cluster) kill() {
	for _, m := range c.members {
		m.kill()
	}
}

// lastOutput returns the end of a crashed member's output, to append to an error message.
func (c *cluster) lastOutput() string {
	for _, m := range c.members {
		if m.hasCrashed() {
			text, _ := os.ReadFile(m.outputFile())
			return fmt.Sprintf("; server %d printed %q", m.id, strings.TrimSpace(string(text[max(0, len(text)-400):])))
		}
	}
	return ""
}

// await polls until done reports true. It fails early if a member crashes.
func (c *cluster) await(ctx context.Context, what string, done func() bool) error {
	for start := time.Now(); !done(); {
		if i := slices.IndexFunc(c.members, (*member).hasCrashed); i >= 0 {
			return fmt.Errorf("waiting for %s: server %d exited: %v", what, i+1, c.members[i].process.ProcessState)
		}
		if time.Since(start) > waitTimeout {
			return fmt.Errorf("waiting for %s: timeout after %v", what, waitTimeout)
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

// leaders waits until every member replies and every group has a leader, and returns the leaders by group.
func (c *cluster) leaders(ctx context.Context) (leaders []*member, err error) {
	err = c.await(ctx, "a leader", func() bool {
		leaders = make([]*member, c.groups)
		for _, m := range c.members {
			groups, err := m.client.ledGroups(time.Now().Add(time.Second))
			if err != nil {
				return false
			}
			for _, group := range groups {
				leaders[group] = m
			}
		}
		return !slices.Contains(leaders, nil)
	})
	return leaders, err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
