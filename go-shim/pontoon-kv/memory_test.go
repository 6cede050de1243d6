package main

import (
	"bytes"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
)

func TestBacklogCostsAboutItsSize(t *testing.T) {
	input := make([]byte, 8<<20)
	rand.NewChaCha8([32]byte{}).Read(input)
	output := make([]byte, len(input))
	var b backlog
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	source, taken := iotest.HalfReader(bytes.NewReader(input)), 0
	for _, size := range []int{1, 100, bufferSize + 1, 7 << 20} {
		if err := b.fill(source, size); err != nil || b.Len() != size {
			t.Fatalf("the backlog has %d bytes, want %d: %v", b.Len(), size, err)
		}
		taken += b.take(output[taken:][:size-size/3])
	}
	err := b.fill(source, len(input))
	runtime.ReadMemStats(&after)
	b.take(output[taken:])
	if allocated := int(after.TotalAlloc - before.TotalAlloc); err != io.EOF || !bytes.Equal(output, input) || allocated > len(input)*5/4 {
		t.Errorf("%d bytes were allocated for %d, which are intact: %v (%v)", allocated, len(input), bytes.Equal(output, input), err)
	}
}

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// heapAtMark measures the heap when a server first writes a mark.
type heapAtMark struct{ bytes int }

const heapMark = "the mark"

func (h *heapAtMark) Write(b []byte) (int, error) {
	if h.bytes == 0 && bytes.Contains(b, []byte(heapMark)) {
		h.bytes = liveHeap()
	}
	return len(b), nil
}

func TestTransactionHoldsLittleForEachArgument(t *testing.T) {
	const count, perArgument = 500, 200
	setUp := pack("CLIENT", "SETNAME", strings.Repeat("n", 10_000))
	for _, commands := range []string{
		"COMMAND", "COMMAND DOCS", "INFO", "CLIENT INFO", "CONFIG GET *", "ONCE client 1 GET k", "SET k 1", "SET k 1\nGET k\nFLUSHALL",
	} {
		simulateServers(t, 1, 0, func(c simulated) {
			s := c.session(c.Leader())
			once := s.openSession()
			s.expect(once+" 1 MGET"+strings.Repeat(" none", 700), "*700")
			commands := strings.Replace(commands, "ONCE client", once, 1)
			input := setUp + "MULTI\n" + pack("ECHO", heapMark) + strings.Repeat(commands+"\n", count) + "EXEC\n"
			var held heapAtMark
			before := liveHeap()
			serveArrived(c.servers[c.Leader()], strings.NewReader(input), &held)
			if limit := 384<<10 + perArgument*count*len(strings.Fields(commands)); held.bytes == 0 || held.bytes-before > limit {
				c.Errorf("%q: %d bytes are held while the reply is written, want at most %d", commands, held.bytes-before, limit)
			}
		})
	}
}

func TestCommandInfoSharesItsRows(t *testing.T) {
	for _, subcommand := range []string{"INFO", "DOCS"} {
		args := bytes.Fields([]byte("COMMAND " + subcommand + strings.Repeat(" get", 10_000)))
		before := liveHeap()
		rows := new(connection).describe(args)
		if held := liveHeap() - before; len(rows.items) < 10_000 || held > 200*len(args) {
			t.Errorf("%s: %d rows take %d bytes", subcommand, len(rows.items), held)
		}
		runtime.KeepAlive(args)
		runtime.KeepAlive(rows)
	}
}
