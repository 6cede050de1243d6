package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// etcdOn builds etcd on one of the Rafts.
func etcdOn(root, raft string) (*system, error) {
	m, err := newModule(root, raft, false)
	if err != nil {
		return nil, err
	}
	if err := m.build(); err != nil {
		return nil, err
	}
	return &system{name: raft, program: filepath.Join(m.bin(), "etcd"), args: etcdArgs, dial: dialEtcd}, nil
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
