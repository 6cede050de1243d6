package mapreduce

import (
	"testing"
	"testing/synctest"
	"time"
)

// take hands out a task that must be there at once.
func take(t *testing.T, from *table, task int) run {
	t.Helper()
	got := make(chan run, 1)
	go func() {
		r, _ := from.take()
		got <- r
	}()
	synctest.Wait()
	select {
	case r := <-got:
		if r.task != task {
			t.Fatalf("task %d was handed out instead of %d", r.task, task)
		}
		return r
	default:
		t.Fatalf("task %d is not handed out", task)
		return run{}
	}
}

func TestSlowTaskGoesToAnotherWorkerAfterPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks := newTable(1, Patience)
		slow := take(t, tasks, 0)
		begun := time.Now()
		second, ok := tasks.take()
		if waited := time.Since(begun); !ok || waited != Patience {
			t.Fatalf("the task was handed out again after %v (%v)", waited, ok)
		}
		tasks.finish(slow) // late, and still the first
		tasks.finish(second)
		if left, winner := tasks.left, tasks.winners()[0]; left != 0 || winner != slow.number {
			t.Errorf("%d tasks are left, and run %d counted", left, winner)
		}
		if _, more := tasks.take(); more {
			t.Error("a task that is done was handed out")
		}
	})
}

func TestTaskOfALostWorkerIsFreeAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks := newTable(2, Patience)
		lost := take(t, tasks, 0)
		time.Sleep(Patience / 2)
		tasks.giveUp(lost)
		again := take(t, tasks, 0)
		time.Sleep(Patience * 3 / 4) // the first run's time is over, and the second's is not
		take(t, tasks, 1)
		tasks.giveUp(lost)
		waiting := time.Now()
		if r, _ := tasks.take(); r.task != again.task || time.Since(waiting) != Patience/4 {
			t.Errorf("task %d was handed out again after %v", r.task, time.Since(waiting))
		}
	})
}

func TestScheduleUsesAllWorkersAndDropsThoseThatFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		workers := make(chan string)
		go func() {
			for _, name := range []string{"failing", "first", "second"} {
				workers <- name
			}
		}()
		busy, calls, done := map[string]bool{}, map[string]int{}, make(chan int, 100)
		lock := make(chan bool, 1)
		Schedule(20, workers, func(worker string, task int) bool {
			lock <- true
			if busy[worker] {
				t.Errorf("%s has two tasks at a time", worker)
			}
			busy[worker] = true
			calls[worker]++
			<-lock
			time.Sleep(time.Second)
			lock <- true
			defer func() { <-lock }()
			busy[worker] = false
			if worker == "failing" {
				return false
			}
			done <- task
			return true
		})
		if calls["failing"] != 1 || calls["first"] < 9 || calls["second"] < 9 || len(done) != 20 {
			t.Errorf("%v, %d tasks done", calls, len(done))
		}
	})
}
