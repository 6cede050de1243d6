package main

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"strings"
	"testing"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/resp"
	"pontoon.dev/go-shim/raft"
)

// onHalt replaces the exit of a server for one test.
func onHalt(f *testing.F, instead func(error)) {
	before := halt
	halt = instead
	f.Cleanup(func() { halt = before })
}

func snapshotBytes(t testing.TB, db *database) []byte {
	var file bytes.Buffer
	save, err := db.Save()
	if err == nil {
		err = save(&file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// checkEncoding fails unless a reply is exactly one value in RESP2.
func checkEncoding(t *testing.T, r reply) {
	replies := resp.NewReader(bytes.NewReader(r.resp2()))
	if _, err := replies.Copy(io.Discard, resp.Unlimited); err != nil && !isRejection(err) {
		t.Fatalf("%q: %v", r.resp2(), err)
	}
	if _, err := replies.Copy(io.Discard, resp.Unlimited); err != io.EOF {
		t.Fatalf("%q is more than one reply", r.resp2())
	}
}

// FuzzRequests parses requests, and applies them as entries. The database must then survive a snapshot.
func FuzzRequests(f *testing.F) {
	f.Add(pack("SET", "k", "v", "EX", "10") + pack("GET", "k") + pack("APPEND", "k", "x") + pack("TTL", "k"))
	f.Add("ONCE c 1 MGET a b\r\nONCE c 1 MGET a b\r\nonce c 2 incrby n 5\r\nKEYS [a-z]*\r\nSCAN 0 COUNT 5 MATCH \"\\x41*\" TYPE string\r\n")
	f.Add("mset a 1 b 2\nrename a c\nrenamenx b c\ngetex c pxat 9223372036854775807\npexpireat c 5 gt\nexpiretime c\nflushall async\nset a 1\n")
	f.Add("COMMAND GETKEYS once a 1 mset a b c d\nCOMMAND INFO get\nCOMMAND DOCS set\nsetex a 1 b\ngetdel a\ndecrby a 1\npersist a\n")
	onHalt(f, func(err error) { panic(err) })
	f.Fuzz(func(t *testing.T, input string) {
		c := &connection{in: bufio.NewReaderSize(strings.NewReader(input), bufferSize), isAuthenticated: true, hasSpoken: true}
		db := newDatabase()
		for now := int64(1e12); ; now++ {
			args, err := c.command()
			if err != nil {
				break
			}
			switch cmd, problem := resolve(args); {
			case cmd == nil:
				checkEncoding(t, problem)
			case cmd.name == "command":
				checkEncoding(t, c.describe(args))
			case cmd.run != nil:
				checkEncoding(t, db.Apply(raft.Entry{Command: encode(now, guard{}, [][][]byte{args})}).([]reply)[0])
			}
		}
		again := newDatabase()
		if err := again.Restore(raft.Snapshot{State: bytes.NewReader(snapshotBytes(t, db))}); err != nil || again.keys.bytes != db.keys.bytes {
			t.Errorf("the keys have %d bytes, and %d after a snapshot: %v", db.keys.bytes, again.keys.bytes, err)
		}
	})
}

// FuzzStoredState restores a snapshot, and applies an entry of either version. Each may be rejected, but must not panic.
func FuzzStoredState(f *testing.F) {
	group, db := parseLines("set a b ex 5", "once c 1 mget a b", "once c 1 mget a b", "incrby n 4"), newDatabase()
	db.Apply(raft.Entry{Command: encode(1e12, guard{}, group)})
	f.Add(snapshotBytes(f, db), encode(1e12, guard{}, group))
	f.Add(snapshotBytes(f, db), encodeV1(2e12, group))
	onHalt(f, func(error) {})
	f.Fuzz(func(t *testing.T, snapshot, entry []byte) {
		db := newDatabase()
		db.Restore(raft.Snapshot{State: bytes.NewReader(snapshot)}) // a rejected snapshot leaves the empty database
		replies, _ := db.Apply(raft.Entry{Index: 1, Command: entry}).([]reply)
		for _, r := range replies {
			r.resp2()
		}
	})
}

// FuzzText passes a text to the parsers of flags and of another program's replies.
func FuzzText(f *testing.F) {
	for _, seed := range []string{
		"[::1]:7001,::1:6379", "7 00000000000000aa 3 4 5", "[fe80::1%eth0]:7001", "256MiB",
		"$20\r\n7 00000000000000aa 3\r\n", "-NOAUTH Authentication required.\r\n-WRONGPASS invalid password\r\n",
	} {
		f.Add(seed)
	}
	closed, other := net.Pipe()
	other.Close()
	f.Fuzz(func(t *testing.T, input string) {
		parseView(input, 7, 0xaa)
		parseID(input)
		address.Pair(input)
		address.List(input)
		new(memoryLimit).Set(input)
		if at, err := address.Dial(input); err == nil && strings.ContainsAny(address.Redis(at), " \r\n\t,") {
			t.Errorf("the address %q would break a reply", at)
		}
		r := &remote{conn: &pacedConn{Conn: arrivedConn{closed, strings.NewReader(input), io.Discard}}}
		r.replies = resp.NewReader(r.conn)
		hasProof := strings.Contains(input, "'once'") || strings.Contains(input, nodeName(0)[:16]) // PROBE may return zeros
		if r.recognize(timeout, timeout) == nil && r.identity == (probed{}) && !hasProof {
			t.Error("it passes for a server without an identity or the reply to ONCE")
		}
	})
}
