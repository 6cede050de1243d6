package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// libraryWorkers is how many calls each program has in progress.
const libraryWorkers = 4

// span is what one successful call has had for itself: a counter's value, or the microseconds in which it held a lock.
type span struct{ first, last int64 }

// library is a program that calls a library in a loop, with its default settings, and prints a span for each success.
type library struct {
	name      string
	isCounter bool
	program   []string

	mu      sync.Mutex
	unread  []byte
	spans   []span
	log     bytes.Buffer
	command *exec.Cmd
}

func (l *library) Write(output []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unread = append(l.unread, output...)
	for {
		line, rest, isWhole := bytes.Cut(l.unread, []byte("\n"))
		if !isWhole {
			return len(output), nil
		}
		var s span
		if _, err := fmt.Sscan(string(line), &s.first, &s.last); err != nil {
			return 0, err
		}
		l.spans, l.unread = append(l.spans, s), rest
	}
}

func (l *library) sortedSpans() []span {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(slices.Values(l.spans), func(a, b span) int { return cmp.Compare(a.first, b.first) })
}

// awaitProgress also shows that locks are released, because 50 of them would not expire in time.
func (l *library) awaitProgress(c *cluster) {
	c.Helper()
	goal := len(l.sortedSpans()) + 50
	c.until(l.name+" makes progress", func() bool { return len(l.sortedSpans()) >= goal })
}

func (l *library) start(t *testing.T, b *balancer) {
	l.command = exec.Command(l.program[0], slices.Concat(l.program[1:], []string{l.name, b.host, b.port, fmt.Sprint(libraryWorkers)})...)
	l.command.Stdout, l.command.Stderr = l, &l.log
	b.c.must(l.command.Start())
	t.Cleanup(func() {
		l.command.Process.Kill()
		l.command.Wait()
		t.Logf("%s: %d calls, %d lines of errors", l.name, len(l.spans), strings.Count(l.log.String(), "\n"))
		if t.Failed() {
			t.Log(l.log.String()[max(0, l.log.Len()-500):])
		}
	})
}

// TestLibrariesStayExactThroughFailovers runs unchanged libraries that use scripts, through a load balancer. A lost
// increment shows as a value that two calls return, and a broken lock as two holders. .ci/test-redis installs them.
func TestLibrariesStayExactThroughFailovers(t *testing.T) {
	dir := os.Getenv("PONTOON_CLIENTS")
	if dir == "" {
		t.Skip("run .ci/test-redis")
	}
	python := []string{"env", "PYTHONPATH=" + filepath.Join(dir, "py"), "python3", "-B", "testdata/clients/library.py"}
	node := []string{"node", filepath.Join(dir, "library.mjs")}
	golang := []string{filepath.Join(dir, "libraries")}
	libraries := []*library{
		{name: "django-redis", isCounter: true, program: python},
		{name: "limits", isCounter: true, program: python},
		{name: "redis-py", program: python},
		{name: "rate-limiter-flexible", isCounter: true, program: node},
		{name: "redlock", program: node},
		{name: "redsync", program: golang},
		{name: "redislock", program: golang},
		{name: "throttled", isCounter: true, program: golang},
	}
	c := newCluster(t, 3)
	b := newBalancer(c, "")
	for _, l := range libraries {
		l.start(t, b)
	}
	for _, l := range libraries {
		l.awaitProgress(c)
		if spans := l.sortedSpans(); l.isCounter && spans[len(spans)-1].last > int64(len(spans)+libraryWorkers) {
			t.Errorf("%s: %d calls have counted to %d", l.name, len(spans), spans[len(spans)-1].last)
		}
	}
	for round := range 4 {
		old := b.leader.Load()
		if round%2 == 1 { // django-redis now has connections to a follower and to the leader
			next := c.all[old.id%len(c.all)]
			c.lead(next)
			b.leader.Store(next)
			libraries[0].awaitProgress(c)
		}
		old.kill()
		b.findLeader()
		c.start(old)
		for _, l := range libraries {
			l.awaitProgress(c)
		}
		c.catchUp(old)
	}
	for _, l := range libraries {
		l.command.Process.Kill()
		l.command.Wait()
		if strings.Contains(strings.ToLower(l.log.String()), "err unknown") {
			t.Errorf("%s needs a command that is missing", l.name)
		}
		spans := l.sortedSpans()
		for i := 1; i < len(spans); i++ {
			if spans[i].first <= spans[i-1].last {
				t.Errorf("%s: two calls have had %v and %v", l.name, spans[i-1], spans[i])
				break
			}
		}
	}
}
