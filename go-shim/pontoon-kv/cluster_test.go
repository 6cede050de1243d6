package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/transport"
)

// The test binary is also the server, so that there is nothing else to build.
func TestMain(m *testing.M) {
	if os.Getenv("PONTOON_KV_SERVER") != "" {
		if skew, err := time.ParseDuration(os.Getenv("PONTOON_KV_SKEW")); err == nil {
			wallClock = func() time.Time { return time.Now().Add(skew) }
		}
		if files, err := strconv.ParseUint(os.Getenv("PONTOON_KV_FILES"), 10, 64); err == nil {
			syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: files, Max: files})
		}
		main()
		return
	}
	os.Exit(m.Run())
}

// process is a server, and the way to it: the others reach it through a proxy that can be cut.
type process struct {
	id      int // its number in the test, and not its server ID
	folder  string
	fault   string // the file that says what its disk does
	listen  string // its own address for servers
	proxy   *proxy
	clients string
	program string   // the build of pontoon-kv
	flags   []string // for every start
	env     []string // additional variables, which TestMain reads
	command *exec.Cmd
	exited  chan struct{} // closed when command has exited
}

// address is where other servers and clients reach the server.
func (p *process) address() string { return address.Join(p.proxy.address, p.clients) }

// cluster is the servers of a test.
type cluster struct {
	*testing.T
	folder    string
	authority *transport.Authority
	mu        sync.Mutex
	all       []*process
}

// path is a file or folder of a server's.
func (c *cluster) path(what string, id int) string {
	return filepath.Join(c.folder, fmt.Sprint(what, id))
}

func newCluster(t *testing.T, size int) *cluster { return newClusterOf(t, size, os.Args[0]) }

// hasDiskFaults is true where LD_PRELOAD can put testdata/disk.c between a server and its disk.
const hasDiskFaults = runtime.GOOS == "linux"

func (c *cluster) buildDiskFaults() {
	if !hasDiskFaults {
		return
	}
	compile := exec.Command("cc", "-shared", "-fPIC", "-o", c.path("disk.so", 0), "testdata/disk.c", "-ldl")
	if said, err := compile.CombinedOutput(); err != nil {
		c.Fatalf("cc: %v\n%s", err, said)
	}
}

// newClusterOf creates a cluster of a build of pontoon-kv.
func newClusterOf(t *testing.T, size int, program string) *cluster {
	c := newIdleCluster(t)
	for range size {
		c.add(program)
	}
	c.create()
	return c
}

// create starts all servers, and waits until they are the voters of a new cluster.
func (c *cluster) create() {
	c.Helper()
	c.listPeers(c.all)
	c.startAll(c.all)
	c.initialize(c.all[0])
	c.settleAll(c.all)
}

// initialize repeats init until every peer replies.
func (c *cluster) initialize(p *process) {
	c.Helper()
	c.until("init succeeds", func() bool { return askForOK(p.clients, access{}, "RAFT", "INIT") == nil })
}

// newIdleCluster returns a cluster without servers.
func newIdleCluster(t *testing.T) *cluster {
	c := &cluster{T: t, folder: t.TempDir()}
	var err error
	if c.authority, err = transport.NewAuthority("test"); err != nil {
		t.Fatal(err)
	}
	c.buildDiskFaults()
	t.Cleanup(func() {
		started := slices.DeleteFunc(slices.Clone(c.all), func(p *process) bool { return p.command == nil })
		if t.Failed() {
			for _, p := range started {
				c.describe(p)
			}
		}
		killAll(started)
		for _, p := range c.all {
			p.proxy.listener.Close()
		}
	})
	return c
}

// listPeers makes these servers each other's peers from their next start on.
func (c *cluster) listPeers(servers []*process) {
	for _, p := range servers {
		p.flags = peerFlags(p, servers)
	}
}

// peerFlags returns the flags with which p is one of these peers.
func peerFlags(p *process, peers []*process) []string {
	var list []string
	for _, peer := range peers {
		list = append(list, peer.proxy.address)
	}
	return []string{"-peers", strings.Join(list, ","), "-address", p.address()}
}

// serverID returns the ID of a server that has started.
func (c *cluster) serverID(p *process) uint64 {
	c.Helper()
	id, err := datadir.Dir(p.folder).ID()
	c.must(err)
	return id
}

// add makes another server, which does not run yet.
func (c *cluster) add(program string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := len(c.all) + 1
	p := &process{id: id, program: program, folder: c.path("data", id), fault: c.path("fault", id), listen: free(c.T), clients: free(c.T)}
	if err := c.authority.WriteHost(c.path("tls", id), loopback()); err != nil {
		c.Fatal(err)
	}
	p.proxy = newProxy(c.T, p.listen)
	c.all = append(c.all, p)
	return p
}

func (c *cluster) start(p *process, more ...string) {
	log, err := os.OpenFile(c.path("log", p.id), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		c.Fatal(err)
	}
	defer log.Close()
	args := slices.Concat([]string{"-data", p.folder, "-tls", c.path("tls", p.id),
		"-listen", p.listen, "-clients", p.clients, "-snapshot-bytes", "100000"}, p.flags, more)
	p.command = exec.Command(p.program, args...)
	p.command.Env = append(os.Environ(), "PONTOON_KV_SERVER=1", "LD_PRELOAD="+c.path("disk.so", 0), "PONTOON_DISK="+p.fault)
	p.command.Env = append(p.command.Env, p.env...)
	p.command.Stdout, p.command.Stderr = log, log
	if err := p.command.Start(); err != nil {
		c.Fatal(err)
	}
	command, exited := p.command, make(chan struct{})
	p.exited = exited
	go func() {
		command.Wait()
		close(exited)
	}()
}

func (c *cluster) startAll(servers []*process) {
	for _, p := range servers {
		c.start(p)
	}
}

func (p *process) kill() {
	p.command.Process.Kill()
	<-p.exited
}

func killAll(servers []*process) {
	for _, p := range servers {
		p.kill()
	}
}

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// disk gives the disk one of the faults in testdata/disk.c; "" makes it well again.
func (p *process) disk(fault string) {
	if fault == "" {
		os.Remove(p.fault)
		return
	}
	os.WriteFile(p.fault, []byte(fault), 0o600)
}

func (p *process) signal(s syscall.Signal) { p.command.Process.Signal(s) }

// client is a Redis client that follows MOVED, and reads on followers too.
type client struct {
	c    *cluster
	at   string
	next int // counts the turns of elsewhere
	conn net.Conn
	r    *bufio.Reader
}

// do sends a command. If there is no answer, nobody knows whether it was executed; sent
// tells whether it can have been.
func (cl *client) do(args ...string) (reply string, sent bool, err error) {
	for range 10 {
		if cl.conn == nil {
			if err = cl.connect(); err != nil {
				cl.elsewhere()
				continue
			}
		}
		cl.conn.SetDeadline(time.Now().Add(3 * time.Second))
		command := fmt.Sprintf("*%d\r\n", len(args))
		for _, arg := range args {
			command += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
		}
		if _, err = io.WriteString(cl.conn, command); err == nil {
			reply, err = cl.read()
		}
		switch {
		case err != nil:
			cl.elsewhere()
			return "", true, err
		case strings.HasPrefix(reply, "-MOVED"):
			cl.hangUp()
			cl.at = strings.Fields(reply)[2]
		case strings.HasPrefix(reply, "-CLUSTERDOWN"), strings.HasPrefix(reply, "-TRYAGAIN"):
			cl.elsewhere()
			time.Sleep(20 * time.Millisecond)
		case strings.HasPrefix(reply, "-"):
			return "", true, fmt.Errorf("%s", reply)
		default:
			return reply, true, nil
		}
	}
	return "", false, fmt.Errorf("no server took it")
}

func (cl *client) connect() (err error) {
	if cl.conn, err = net.DialTimeout("tcp", cl.at, time.Second); err != nil {
		return err
	}
	cl.r = bufio.NewReader(cl.conn)
	cl.conn.SetDeadline(time.Now().Add(3 * time.Second))
	if _, err = io.WriteString(cl.conn, pack("READONLY")); err == nil {
		_, err = cl.read()
	}
	return err
}

// read reads a reply of one line, or a bulk string.
func (cl *client) read() (string, error) {
	line, err := cl.r.ReadString('\n')
	line = strings.TrimSpace(line)
	if err != nil || !strings.HasPrefix(line, "$") || line == "$-1" {
		return line, err
	}
	n, err := strconv.Atoi(line[1:])
	if err != nil {
		return "", err
	}
	body := make([]byte, n+2)
	_, err = io.ReadFull(cl.r, body)
	return string(body[:n]), err
}

func (cl *client) hangUp() {
	if cl.conn != nil {
		cl.conn.Close()
		cl.conn = nil
	}
}

// elsewhere turns to the next server.
func (cl *client) elsewhere() {
	cl.hangUp()
	cl.c.mu.Lock()
	defer cl.c.mu.Unlock()
	cl.next++ // not the one after cl.at: a dead server's port may be another one's by now
	cl.at = cl.c.all[cl.next%len(cl.c.all)].clients
}
