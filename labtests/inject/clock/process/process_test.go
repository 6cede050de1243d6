package process

import (
	"flag"
	"io"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// simulate runs a test as the tester. Goroutines of killed processes stay behind, which
// synctest reports with a panic.
func simulate(t *testing.T, main func(), test func()) {
	Register("server", main)
	defer func() {
		if err := recover(); err != nil && !strings.Contains(err.(error).Error(), "deadlock: main bubble goroutine has exited") {
			panic(err)
		}
	}()
	synctest.Test(t, func(*testing.T) {
		Begin(func() time.Duration { return 0 }, t.Failed)
		test()
	})
}

func start(args ...string) *Cmd {
	cmd := Command("/src/main/server", args...)
	_ = cmd.Start() // it exits instead of failing
	return cmd
}

func TestKillStopsGoroutinesAndTimersOfOneProcess(t *testing.T) {
	var ticks [2]atomic.Int32
	var deferred atomic.Bool
	simulate(t, func() {
		count := &ticks[len(Args())-1]
		var again func()
		again = func() { count.Add(1); time.AfterFunc(time.Second, Owned(again)) }
		again()
		go func() {
			defer deferred.Store(true)
			for {
				time.Sleep(time.Second)
				Check()
				count.Add(1)
			}
		}()
		park()
	}, func() {
		killed, other := start(), start("other")
		time.Sleep(2500 * time.Millisecond)
		if err := killed.Process.Kill(); err != nil || killed.Wait() == nil {
			t.Errorf("Kill returned %v, Wait %v", err, killed.Wait())
		}
		time.Sleep(2 * time.Second)
		if ticks[0].Load() != 5 || ticks[1].Load() != 9 || deferred.Load() {
			t.Errorf("%d and %d ticks, want 5 and 9; deferred call: %v", ticks[0].Load(), ticks[1].Load(), deferred.Load())
		}
		_ = other.Process.Kill()
	})
}

func TestSocketTakesTimeAndClosesWithItsProcess(t *testing.T) {
	simulate(t, func() {
		l, _ := Listen("unix", "echo")
		c, _ := l.Accept()
		_, _ = io.Copy(c, c)
		t.Error("the server continues after it was killed")
	}, func() {
		cmd := start()
		if _, err := Dial("unix", "echo"); err == nil {
			t.Error("the server listens before it has started")
		}
		time.Sleep(2 * startup)
		c, err := Dial("unix", "echo")
		if err != nil {
			t.Error(err)
			return
		}
		sent, reply := time.Now(), make([]byte, 5)
		_, _ = c.Write([]byte("he"))
		_, _ = c.Write([]byte("llo"))
		if _, err := io.ReadFull(c, reply); err != nil || string(reply) != "hello" || time.Since(sent) != 2*latency {
			t.Errorf("%q after %v: %v", reply, time.Since(sent), err)
		}
		_ = cmd.Process.Kill()
		_, readErr := c.Read(reply)
		if _, err := Dial("unix", "echo"); err == nil || readErr != io.EOF {
			t.Errorf("after Kill, Dial returns %v and Read %v", err, readErr)
		}
		synctest.Wait()
	})
}

var (
	limit   = flag.Int("limit", -1, "")
	counter = 10
)

func TestEachProcessHasItsOwnFlagsAndVariables(t *testing.T) {
	seen := make([][2]int, 0, 3)
	simulate(t, func() {
		ParseFlags()
		*Own(&counter)++
		seen = append(seen, [2]int{*Own(limit), *Own(&counter)})
	}, func() {
		*Own(&counter) = 99
		_ = start("--limit=7").Wait()
		_ = start().Wait()
		seen = append(seen, [2]int{*Own(limit), *Own(&counter)})
	})
	if want := [][2]int{{7, 11}, {-1, 11}, {-1, 99}}; !reflect.DeepEqual(seen, want) {
		t.Errorf("got %v, want %v", seen, want)
	}
}

func TestTypeThatOnlyAnotherProcessRegisteredIsFound(t *testing.T) {
	type op struct{ Key string }
	type entry struct{ Command any }
	log := reflect.ValueOf(&[]entry{{nil}, {1}, {&op{}}})
	simulate(t, func() { Registered(op{}) }, func() {
		_ = start().Wait()
		tester := current().process
		if got := tester.unregistered(log); got != reflect.TypeFor[op]() {
			t.Errorf("before Register: %v", got)
		}
		Registered(&op{})
		if got := tester.unregistered(log); got != nil {
			t.Errorf("after Register: %v", got)
		}
	})
}
