package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// nodeRedisSettings returns the guide's setting for node-redis, as JSON.
func nodeRedisSettings(t *testing.T) string {
	guide, err := os.ReadFile("../../docs/pontoon-kv.md")
	row := regexp.MustCompile(`\| node-redis .*\{(\w+): (\d+)\}`).FindSubmatch(guide)
	if err != nil || row == nil {
		t.Fatalf("the guide has no setting for node-redis: %v", err)
	}
	return fmt.Sprintf("{%q: %s}", row[1], row[2])
}

// balancer is a load balancer that sends new connections to the leader, and leaves the others open.
type balancer struct {
	c                    *cluster
	host, port, password string
	leader               atomic.Pointer[process]
}

func newBalancer(c *cluster, password string) *balancer {
	b := &balancer{c: c, password: password}
	b.findLeader()
	listener, err := net.Listen("tcp", free(c.T))
	c.must(err)
	c.Cleanup(func() { listener.Close() })
	go func() {
		forwarder := &proxy{links: map[*link]bool{}}
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go forwarder.forward(conn, b.leader.Load().clients)
		}
	}()
	b.host, b.port, _ = net.SplitHostPort(listener.Addr().String())
	return b
}

func (b *balancer) findLeader() {
	b.c.until("a leader", func() bool {
		return slices.ContainsFunc(b.c.all, func(p *process) bool {
			info, _ := ask(p.clients, access{password: b.password}, "INFO")
			isLeader := strings.Contains(info, "role:leader")
			if isLeader {
				b.leader.Store(p)
			}
			return isLeader
		})
	})
}

// TestRealClients runs client libraries with their default settings, and node-redis also with the guide's. Each sends a
// pipeline and a transaction, prints "ready", and waits for a line. The leader is then killed, and the client repeats
// its work until it succeeds. Clients begin at a load balancer that follows the leader; in cluster mode
// they then connect to the servers. .ci/test-redis installs them in PONTOON_CLIENTS.
func TestRealClients(t *testing.T) {
	dir := os.Getenv("PONTOON_CLIENTS")
	if dir == "" {
		t.Skip("run .ci/test-redis")
	}
	programs := [][]string{
		{"bash", "testdata/clients/client.sh"},
		{"env", "PYTHONPATH=" + filepath.Join(dir, "py"), "python3", "-B", "testdata/clients/client.py"},
		{"node", filepath.Join(dir, "client.mjs"), "ioredis"},
		{"node", filepath.Join(dir, "client.mjs"), "node-redis"},
		{"env", "SETTINGS=" + nodeRedisSettings(t), "node", filepath.Join(dir, "client.mjs"), "node-redis-tuned"},
		{filepath.Join(dir, "go-redis")},
	}
	for _, password := range []string{"", "secret"} {
		t.Run("password="+password, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			if password != "" {
				c.must(os.WriteFile(c.path("password", 0), []byte(password), 0o600))
				for _, p := range c.all {
					p.kill()
					c.start(p, "-password-file", c.path("password", 0))
				}
			}
			b := newBalancer(c, password)
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
			defer cancel()
			var steps [2][]func()
			for _, program := range programs {
				for _, mode := range []string{"plain", "cluster"} {
					args := slices.Concat(program[1:], []string{mode, b.host, b.port, password})
					client, log := exec.CommandContext(ctx, program[0], args...), &strings.Builder{}
					client.Stderr = log
					in, _ := client.StdinPipe()
					out, _ := client.StdoutPipe()
					c.must(client.Start())
					bufio.NewReader(out).ReadString('\n') // one at a time: they have short default timeouts
					steps[0] = append(steps[0], func() { io.WriteString(in, "\n") })
					steps[1] = append(steps[1], func() {
						if err := client.Wait(); err != nil {
							t.Errorf("%s, %s: %v\n%s", program, mode, err, log.String()[max(0, log.Len()-700):])
						}
					})
				}
			}
			failover := []func(){func() { b.leader.Load().kill() }}
			for _, step := range slices.Concat(failover, steps[0], []func(){b.findLeader}, steps[1]) {
				step()
			}
		})
	}
}
