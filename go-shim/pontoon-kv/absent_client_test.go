package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// slowSaver takes a time to write a state of 100 KiB.
type slowSaver struct {
	*database
	takes time.Duration
}

func (s slowSaver) Save() (func(io.Writer) error, error) {
	return func(w io.Writer) error {
		time.Sleep(s.takes)
		_, err := w.Write(make([]byte, 100<<10))
		return err
	}, nil
}

// sendToSlowSaver sends a command. The channel is closed when the server is done with the connection.
func sendToSlowSaver(c *rafttest.Cluster, takes time.Duration, command string) (net.Conn, <-chan struct{}) {
	db := newDatabase()
	c.New = func(config raft.Config) (*raft.Node, error) {
		config.SnapshotDir = c.TempDir()
		return raft.New(config, slowSaver{db, takes}, c.Stores[1], c.Network.Endpoint(1))
	}
	c.StartAll()
	s := newServer(c.Leader(), db, access{})
	close(s.located)
	if err := s.node.Read(c.Context()); err != nil {
		c.Fatal(err)
	}
	client, socket := net.Pipe()
	released := make(chan struct{})
	go func() {
		defer close(released)
		s.serve(socket, nil)
	}()
	fmt.Fprintf(client, "%s\r\n", command)
	return client, released
}

func TestBackupEndsWhenItsClientReadsNothing(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		client, released := sendToSlowSaver(c, 0, "RAFT BACKUP")
		defer client.Close()
		if !wait(released, backupSilence+5*time.Second) {
			c.Error("the backup still runs")
		}
	})
}

func TestBackupWaitsForAClientThatReadsSlowly(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		client, _ := sendToSlowSaver(c, 0, "RAFT BACKUP")
		var received bytes.Buffer
		for err := error(nil); err == nil; time.Sleep(backupSilence / 2) {
			_, err = io.CopyN(&received, client, 4<<10)
		}
		if !bytes.HasSuffix(received.Bytes(), []byte("+OK\r\n")) {
			c.Errorf("the backup ended after %d bytes", received.Len())
		}
	})
}

func TestLongCommandLastsAsLongAsItsClient(t *testing.T) {
	rafttest.Run(t, 1, func(c *rafttest.Cluster) {
		client, released := sendToSlowSaver(c, 10*changeTimeout, "RAFT SNAPSHOT")
		client.SetReadDeadline(time.Now().Add(3*changeTimeout + time.Second))
		if reply, err := io.ReadAll(client); len(reply) > 0 || err == nil {
			c.Errorf("a connected client got %q, %v", reply, err)
		}
		client.Close()
		if !wait(released, changeTimeout+5*time.Second) {
			c.Error("the command outlives its client")
		}
	})
}
