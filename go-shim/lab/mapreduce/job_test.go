package mapreduce

import (
	"encoding/gob"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func words(_, text string) []KeyValue {
	var pairs []KeyValue
	for word := range strings.FieldsSeq(text) {
		pairs = append(pairs, KeyValue{word, "1"})
	}
	return pairs
}

func count(_ string, ones []string) string { return fmt.Sprint(len(ones)) }

// workUntil is a worker that ends in the middle of the first task for which last is true.
func workUntil(t *testing.T, socket string, last func(assignment) bool) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in, out := gob.NewDecoder(conn), gob.NewEncoder(conn)
	for {
		var a assignment
		if err := in.Decode(&a); err != nil {
			t.Fatal(err)
		}
		if last(a) {
			return
		}
		a.do(words, count)
		if err := out.Encode(true); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOtherWorkersDoTheTasksOfThoseThatEnd(t *testing.T) {
	t.Chdir(t.TempDir())
	files := []string{"one", "two", "empty"}
	for i, text := range []string{"a b a \xff", "b a", ""} {
		if err := os.WriteFile(files[i], []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	const partitions = 5
	if err := os.WriteFile("socket", nil, 0o666); err != nil { // as a coordinator leaves one behind
		t.Fatal(err)
	}
	begun := time.Now()
	c := NewCoordinator("socket", files, partitions)
	workUntil(t, "socket", func(a assignment) bool { return a.Map != "" })
	workUntil(t, "socket", func(a assignment) bool { return a.Map == "" })
	go Work("socket", words, count)
	if !c.Done() {
		t.Error("the job has no end")
	}
	if took := time.Since(begun); took >= Patience {
		t.Errorf("the job took %v, as if nobody had seen that workers ended", took)
	}
	names, _ := filepath.Glob("mr-out*")
	got := map[string]bool{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
			got[line] = true
		}
	}
	if len(names) != partitions || len(got) != 4 || !got["a 3"] || !got["b 2"] || !got["\xff 1"] || !got[""] {
		t.Errorf("%v have %v", names, got)
	}
}

func TestWorkerWithoutACoordinatorEnds(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "socket")
	synctest.Test(t, func(t *testing.T) {
		calls, start := 0, time.Now()
		Work(socket, func(_, _ string) []KeyValue { calls++; return nil }, func(string, []string) string { calls++; return "" })
		if calls != 0 {
			t.Errorf("the worker called the application %d times without a task", calls)
		}
		// Long enough for a coordinator that is starting, short enough not to delay the lab's tests.
		if waited := time.Since(start); waited < 500*time.Millisecond || waited > time.Second {
			t.Errorf("the worker waited %v of virtual time for a coordinator, want 0.5 to 1 s", waited)
		}
	})
}
