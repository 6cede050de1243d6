package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// etcdOn builds etcd on one of the Rafts.
func etcdOn(root, raft string) (*system, error) {
	out, err := command("../etcd/suite", "go", "run", ".", "-work", root, "-raft", raft, "build").Output()
	if err != nil {
		return nil, fmt.Errorf("building etcd: %w", err)
	}
	_, bin, _ := strings.Cut(string(out), "etcdutl are in ")
	return &system{name: raft, program: filepath.Join(strings.TrimSpace(bin), "etcd"), args: etcdArgs, dial: dialEtcd}, nil
}

func etcdArgs(folder string, i int, addresses []string) []string {
	size := len(addresses) / 2
	var peers []string
	for i, address := range addresses[size:] {
		peers = append(peers, fmt.Sprintf("m%d=http://%s", i, address))
	}
	client, peer := "http://"+addresses[i], "http://"+addresses[size+i]
	return []string{fmt.Sprint("--name=m", i), "--data-dir=" + filepath.Join(folder, "data"),
		"--log-level=error", "--log-outputs=" + filepath.Join(folder, "log"), "--initial-cluster=" + strings.Join(peers, ","),
		"--listen-client-urls=" + client, "--advertise-client-urls=" + client, "--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer}
}

type etcdClient struct{ *clientv3.Client }

func dialEtcd(address string) (client, error) {
	// By default gRPC waits seconds before it looks for a restarted member again.
	const pause = 100 * time.Millisecond
	soon := grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: patience})
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://" + address}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{soon}})
	return etcdClient{c}, err
}

func (c etcdClient) put(ctx context.Context, key, value string) error {
	_, err := c.Put(ctx, key, value)
	return err
}

func (c etcdClient) get(ctx context.Context, key string) error {
	_, err := c.Get(ctx, key)
	return err
}

func (c etcdClient) leads(ctx context.Context) bool {
	status, err := c.Status(ctx, c.Endpoints()[0])
	return err == nil && status.Leader == status.Header.MemberId
}

func (c etcdClient) close() { _ = c.Close() }

// redisServer builds a server that speaks Redis' protocol, and takes the flags that
// pontoon-kv takes. The folder tls has its servers' certificates.
func redisServer(root, name, folder, tls string) (*system, error) {
	program := filepath.Join(root, name+"-server")
	if err := command(folder, "go", "build", "-o", program, ".").Run(); err != nil {
		return nil, fmt.Errorf("%s does not build: %w", name, err)
	}
	args := func(folder string, i int, addresses []string) []string {
		size := len(addresses) / 2
		var found []string
		for i := range size {
			found = append(found, fmt.Sprintf("%d=%s,%s", i+1, addresses[size+i], addresses[i]))
		}
		id := fmt.Sprint(i + 1)
		return []string{"-id", id, "-data", folder, "-tls", filepath.Join(tls, id), "-listen", addresses[size+i], "-clients", addresses[i], "-found", strings.Join(found, " ")}
	}
	return &system{name: name, program: program, args: args, dial: dialRedis}, nil
}

// redisClient sends one command after the other. It connects when it has to.
type redisClient struct {
	address  string
	conn     net.Conn // nil if there is none
	deadline time.Time
	out      []byte
	in       *bufio.Reader
}

func dialRedis(address string) (client, error) { return &redisClient{address: address}, nil }

func (c *redisClient) put(ctx context.Context, key, value string) error {
	return c.do(ctx, "SET", key, value)
}

func (c *redisClient) get(ctx context.Context, key string) error { return c.do(ctx, "GET", key) }

func (c *redisClient) do(ctx context.Context, command ...string) error {
	c.out = fmt.Appendf(c.out[:0], "*%d\r\n", len(command))
	for _, word := range command {
		c.out = fmt.Appendf(c.out, "$%d\r\n%s\r\n", len(word), word)
	}
	err := c.try(ctx)
	if err != nil {
		c.close()
	}
	return err
}

func (c *redisClient) try(ctx context.Context) (err error) {
	if c.conn == nil {
		if c.conn, err = new(net.Dialer).DialContext(ctx, "tcp", c.address); err != nil {
			c.conn = nil
			return err
		}
		c.in, c.deadline = bufio.NewReader(c.conn), time.Time{}
	}
	if deadline, _ := ctx.Deadline(); deadline != c.deadline {
		if err := c.conn.SetDeadline(deadline); err != nil {
			return err
		}
		c.deadline = deadline
	}
	if _, err := c.conn.Write(c.out); err != nil {
		return err
	}
	reply, err := c.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	switch text := strings.TrimSpace(string(reply[1:])); reply[0] {
	case '-':
		return errors.New(text)
	case '$':
		if size, _ := strconv.Atoi(text); size >= 0 { // -1: there is no such key
			_, err = c.in.Discard(size + len("\r\n"))
		}
	}
	return err
}

func (c *redisClient) leads(ctx context.Context) bool { return c.put(ctx, "leader", "") == nil }

func (c *redisClient) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}
