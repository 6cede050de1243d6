package main

import (
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/volume"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

const (
	linkBytesPerSecond = 200e6 / 8
	volumeFactor       = 3 // a volume's size, in multiples of the state
)

// snapshotBytes is the default for a state of 2 GiB, and scales with the state.
func snapshotBytes(stateBytes int64) int64 { return stateBytes / 32 }

// limit gives a server the default timeouts, a link of 200 Mbit/s, and a volume for its state.
func limit(config *cluster.Config, peers net.Listener, stateBytes int64) {
	config.Configure = func(node *raft.Config, network *transport.Options) {
		node.SnapshotBytes, network.Listener = uint64(snapshotBytes(stateBytes)), &slowListener{Listener: peers}
	}
	volume.Mount(config.Dir, quota{volume.Of(config.Dir), config.Dir, volumeFactor * stateBytes})
}

// quota reports the space of a volume that holds only one directory, unless the real one has less.
type quota struct {
	volume.Volume
	dir  string
	size int64
}

func (q quota) Space(dir string) (free, total int64, err error) {
	free, total, err = q.Volume.Space(dir)
	return min(free, q.size-diskUse(q.dir, 0)), min(total, q.size), err
}

// diskUse returns the size of a directory's files. On Linux it includes the removed files that the
// process pid still has open. A file that is removed during the count is found twice, and counts once.
func diskUse(dir string, pid int) (bytes int64) {
	var files []fs.FileInfo
	add := func(file fs.FileInfo, err error) {
		if err == nil && !slices.ContainsFunc(files, func(other fs.FileInfo) bool { return os.SameFile(file, other) }) {
			files, bytes = append(files, file), bytes+file.Size()
		}
	}
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error { // files come and go
		if err == nil && !entry.IsDir() {
			add(entry.Info())
		}
		return nil
	})
	if pid == 0 {
		return bytes
	}
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, descriptor := range descriptors {
		if path, _ := os.Readlink(descriptor); strings.HasPrefix(path, dir) && strings.HasSuffix(path, "(deleted)") {
			add(os.Stat(descriptor))
		}
	}
	return bytes
}

// memoryUse returns a process's resident memory without mapped files, such as bbolt's. It is 0 except on Linux.
func memoryUse(pid int) (bytes int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if _, rest, ok := strings.Cut(string(status), "RssAnon:"); ok {
		fmt.Sscan(rest, &bytes)
	}
	return bytes << 10
}

// slowListener limits the connections that a server accepts. Together they have one link in each direction.
type slowListener struct {
	net.Listener
	in, out link
}

func (l *slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return slowConn{conn, l}, err
}

type link struct {
	mu     sync.Mutex
	freeAt time.Time
}

// carry waits until the link has carried some bytes. It saves up 10 ms, because a sleep may end late.
func (l *link) carry(bytes int) {
	l.mu.Lock()
	if earliest := time.Now().Add(-10 * time.Millisecond); l.freeAt.Before(earliest) {
		l.freeAt = earliest
	}
	l.freeAt = l.freeAt.Add(time.Duration(bytes) * time.Second / linkBytesPerSecond)
	wait := time.Until(l.freeAt)
	l.mu.Unlock()
	time.Sleep(wait)
}

type slowConn struct {
	net.Conn
	listener *slowListener
}

func (c slowConn) Read(b []byte) (int, error) {
	count, err := c.Conn.Read(b)
	c.listener.in.carry(count)
	return count, err
}

func (c slowConn) Write(b []byte) (int, error) {
	c.listener.out.carry(len(b))
	return c.Conn.Write(b)
}
