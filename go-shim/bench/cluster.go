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
	"time"
)

const patience = 30 * time.Second // for an election, or a member that starts

// system is what a benchmark runs: a server, and how clients speak to it.
type system struct {
	name    string
	program string
	// args are those of server i, which has a folder; addresses has those of all servers
	// for clients, and then those for each other.
	args func(folder string, i int, addresses []string) []string
	dial func(address string) (client, error)
}

// client writes to a server, and reads what is linearizable.
type client interface {
	put(ctx context.Context, key, value string) error
	get(ctx context.Context, key string) error
	// leads tells whether the server leads.
	leads(ctx context.Context) bool
	close()
}

// cluster is a running system on this machine.
type cluster struct {
	dir     string // data and logs
	members []*member
}

// member is a server, in a process of its own.
type member struct {
	*system
	address string // for clients
	args    []string
	process *exec.Cmd
	client  client
}

// startCluster starts so many members with fresh data, and waits until each
// answers and one leads.
func startCluster(of *system, root string, size int) (*cluster, error) {
	dir, err := os.MkdirTemp(root, "cluster-")
	if err != nil {
		return nil, err
	}
	addresses, err := freeAddresses(2 * size)
	if err != nil {
		return nil, err
	}
	c := &cluster{dir: dir}
	for i := range size {
		folder := filepath.Join(dir, fmt.Sprint(i+1))
		if err := os.Mkdir(folder, 0o700); err != nil {
			return nil, err
		}
		c.members = append(c.members, &member{system: of, address: addresses[i], args: of.args(folder, i, addresses)})
	}
	for _, m := range c.members {
		if err := m.start(); err != nil {
			c.stop()
			return nil, err
		}
	}
	if _, err := c.leader(); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// freeAddresses returns addresses of this machine on which nobody listens.
func freeAddresses(n int) ([]string, error) {
	addresses := make([]string, n)
	for i := range addresses {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses[i] = l.Addr().String()
	}
	return addresses, nil
}

// stop ends the members and removes their data.
func (c *cluster) stop() {
	c.kill()
	_ = os.RemoveAll(c.dir)
}

// kill ends the members.
func (c *cluster) kill() {
	for _, m := range c.members {
		m.kill()
	}
}

// others are all members but one.
func (c *cluster) others(but *member) []*member {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return m == but })
}

// leader returns the member that leads.
func (c *cluster) leader() (*member, error) {
	for start := time.Now(); time.Since(start) < patience; time.Sleep(20 * time.Millisecond) {
		for _, m := range c.members {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			leads := m.client.leads(ctx)
			cancel()
			if leads {
				return m, nil
			}
		}
	}
	return nil, fmt.Errorf("no leader after %v", patience)
}

// start starts the process, also again after a kill.
func (m *member) start() (err error) {
	m.process = exec.Command(m.program, m.args...)
	if err := m.process.Start(); err != nil {
		m.process = nil
		return err
	}
	m.client, err = m.dial(m.address)
	return err
}

// kill ends the process with SIGKILL.
func (m *member) kill() {
	if m.client != nil {
		m.client.close()
	}
	if m.process != nil {
		_ = m.process.Process.Kill()
		_ = m.process.Wait()
	}
	m.client, m.process = nil, nil
}

// cpu is the processor time that all members have used.
func (c *cluster) cpu() (total time.Duration) {
	for _, m := range c.members {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.process.Process.Pid))
		// After the name, which ends with the last parenthesis, fields 12 and 13 are
		// user and system time in hundredths of a second.
		fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
		if len(fields) > 12 {
			var user, system time.Duration
			_, _ = fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
			total += (user + system) * 10 * time.Millisecond
		}
	}
	return total
}

// memoryMB is the most memory that a member has had resident.
func (c *cluster) memoryMB() (most float64) {
	for _, m := range c.members {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.process.Process.Pid))
		if _, after, ok := strings.Cut(string(text), "VmHWM:"); ok {
			var kB float64
			_, _ = fmt.Sscan(after, &kB)
			most = max(most, kB/1024)
		}
	}
	return most
}
