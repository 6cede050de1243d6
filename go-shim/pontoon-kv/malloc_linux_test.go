package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// countArenas finds the heaps of glibc's further arenas: each is aligned to 64 MiB, and ends in reserved pages.
func countArenas(maps string) (count int) {
	const heapBytes = 64 << 20
	var previousStart, previousEnd uint64
	for line := range strings.Lines(maps) {
		var start, end uint64
		var access string
		fmt.Sscanf(line, "%x-%x %s", &start, &end, &access)
		isWholeHeap := previousStart%heapBytes == 0 && start == previousEnd && end == previousStart+heapBytes
		if isWholeHeap && access == "---p" {
			count++
		}
		previousStart, previousEnd = start, end
	}
	return count
}

func TestServerHasNoArenaForEachThread(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", c.all[0].command.Process.Pid))
	c.must(err)
	if count := countArenas(string(maps)); count > 1 { // Go's own heap can look like one
		t.Errorf("the server has %d arenas", count)
	}
}
