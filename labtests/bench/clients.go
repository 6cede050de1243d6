package main

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// client is a connection to one server, for one goroutine. It connects on first use and after an error.
type client interface {
	put(deadline time.Time, key, value string) error
	// get is a linearizable read. The value of a missing key is empty.
	get(deadline time.Time, key string) (string, error)
	// ledGroups returns the groups that the server leads, counted from 0.
	ledGroups(deadline time.Time) ([]int, error)
	close()
}

// redisClient is a client of pontoon-kv or redis-server.
type redisClient struct {
	address string
	conn    redis.Conn // nil while disconnected
}

func dialRedis(address string) (client, error) { return &redisClient{address: address}, nil }

func (c *redisClient) connect(deadline time.Time) error {
	if c.conn == nil {
		conn, err := (&net.Dialer{Deadline: deadline}).Dial("tcp", c.address)
		if err != nil {
			return err
		}
		c.conn = redis.NewConn(conn, 0, 0)
	}
	return nil
}

func (c *redisClient) do(deadline time.Time, command string, args ...any) (any, error) {
	if err := c.connect(deadline); err != nil {
		return nil, err
	}
	reply, err := redis.DoWithTimeout(c.conn, max(time.Until(deadline), time.Nanosecond), command, args...)
	if c.conn.Err() != nil {
		c.close()
	}
	return reply, err
}

func (c *redisClient) put(deadline time.Time, key, value string) error {
	_, err := c.do(deadline, "SET", key, value)
	return err
}

func (c *redisClient) get(deadline time.Time, key string) (string, error) {
	value, err := redis.String(c.do(deadline, "GET", key))
	if errors.Is(err, redis.ErrNil) {
		return "", nil
	}
	return value, err
}

// ledGroups tries a write, which a follower redirects.
func (c *redisClient) ledGroups(deadline time.Time) ([]int, error) {
	err := c.put(deadline, "leader", "")
	if reply := redis.Error(""); errors.As(err, &reply) && strings.HasPrefix(reply.Error(), "MOVED") {
		return nil, nil
	}
	return []int{0}, err
}

func (c *redisClient) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}

// minimalClient is a client of a program in the directory servers.
type minimalClient struct{ redisClient }

func dialMinimal(address string) (client, error) {
	return &minimalClient{redisClient{address: address}}, nil
}

func (c *minimalClient) ledGroups(deadline time.Time) ([]int, error) {
	return redis.Ints(c.do(deadline, "LEADS"))
}

// putAll pipelines count writes.
func (c *redisClient) putAll(deadline time.Time, count int, key func() string, value string) error {
	if err := c.connect(deadline); err != nil {
		return err
	}
	boxed := any(value)
	for range count {
		if err := c.conn.Send("SET", key(), boxed); err != nil {
			return err
		}
	}
	replies, err := redis.Values(c.do(deadline, "")) // flushes, and receives all replies
	for _, reply := range replies {
		if failure, ok := reply.(redis.Error); ok {
			return failure
		}
	}
	return err
}

type etcdClient struct{ *clientv3.Client }

func dialEtcd(address string) (client, error) {
	// By default gRPC waits seconds before it reconnects to a restarted member.
	const pause = 100 * time.Millisecond
	reconnect := grpc.WithConnectParams(grpc.ConnectParams{
		Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: waitTimeout,
	})
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://" + address}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{reconnect}})
	if err != nil {
		return nil, err
	}
	return etcdClient{c}, nil
}

func (c etcdClient) put(deadline time.Time, key, value string) error {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	_, err := c.Put(ctx, key, value)
	return err
}

func (c etcdClient) get(deadline time.Time, key string) (string, error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	reply, err := c.Get(ctx, key)
	if err != nil || len(reply.Kvs) == 0 {
		return "", err
	}
	return string(reply.Kvs[0].Value), nil
}

func (c etcdClient) ledGroups(deadline time.Time) ([]int, error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	status, err := c.Status(ctx, c.Endpoints()[0])
	if err != nil || status.Leader != status.Header.MemberId {
		return nil, err
	}
	return []int{0}, nil
}

func (c etcdClient) close() { _ = c.Close() }
