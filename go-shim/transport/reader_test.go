package transport

import (
	"io"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// onReader runs f with a reader whose frames have the tasks that f passes. pass returns how long the reader took to accept one.
func onReader(t *testing.T, f func(t *testing.T, pass func(group uint64, run func()) time.Duration)) {
	synctest.Test(t, func(t *testing.T) {
		tasks, ended := make(chan *task), make(chan error)
		next := func() (*task, error) {
			if next := <-tasks; next != nil {
				return next, nil
			}
			return nil, io.EOF
		}
		go func() {
			ended <- readAll(next, func() { t.Error("the connection has not called Goexit") })
		}()
		f(t, func(group uint64, run func()) time.Duration {
			began := time.Now()
			tasks <- &task{group, run}
			synctest.Wait()
			return time.Since(began)
		})
		close(tasks)
		if err := <-ended; err != io.EOF {
			t.Errorf("the reader has ended with %v", err)
		}
		time.Sleep(time.Minute) // the tasks end
	})
}

func TestStuckTaskDelaysTheNextFrameOnlyBriefly(t *testing.T) {
	for name, stuck := range map[string]func(){"slow": func() { time.Sleep(time.Second) }, "Goexit": runtime.Goexit} {
		t.Run(name, func(t *testing.T) {
			onReader(t, func(t *testing.T, pass func(uint64, func()) time.Duration) {
				for range 3 {
					pass(1, func() {})
				}
				pass(1, stuck)
				if waited := pass(2, func() {}); waited == 0 || waited > 2*readerCheck {
					t.Errorf("the next frame has waited %v", waited)
				}
				for range 100 {
					if waited := pass(1, func() {}) + pass(1, stuck); waited > 0 {
						t.Fatalf("a later frame has waited %v", waited)
					}
				}
			})
		})
	}
}

func TestReaderRunsNoTaskOfAnIdleConnectionOrOfSeveralGroups(t *testing.T) {
	onReader(t, func(t *testing.T, pass func(uint64, func()) time.Duration) {
		stuck := func() { time.Sleep(time.Second) }
		var waited time.Duration
		for range 10 {
			time.Sleep(readerCheck)
			waited += pass(1, stuck)
		}
		time.Sleep(readerCheck)
		for _, group := range []uint64{2, 1, 1, 1, 1} {
			waited += pass(group, func() { time.Sleep(briefTask / 2) })
		}
		if waited > 0 {
			t.Errorf("the frames have waited %v", waited)
		}
	})
}

func TestReaderLeavesTheTasksOfASlowDiskToOtherGoroutines(t *testing.T) {
	onReader(t, func(t *testing.T, pass func(uint64, func()) time.Duration) {
		save := func() { time.Sleep(3 * briefTask) }
		for range 10 {
			pass(1, save)
			time.Sleep(briefTask)
		}
		for range 100 {
			if waited := pass(1, save); waited > 0 {
				t.Fatalf("a frame has waited %v", waited)
			}
			time.Sleep(briefTask)
		}
	})
}

func TestFramesThatQueueBehindATaskGetGoroutinesOfTheirOwn(t *testing.T) {
	onReader(t, func(t *testing.T, pass func(uint64, func()) time.Duration) {
		save := func() { time.Sleep(briefTask / 2) }
		pass(1, save)
		if waited := pass(1, save); waited != briefTask/2 {
			t.Errorf("the second frame has waited %v for the first one's task", waited)
		}
		if waited := pass(1, save); waited > 0 {
			t.Errorf("the third frame has waited %v, so it shares no sync with the second", waited)
		}
	})
}
