package mapreduce

// Schedule runs the tasks of one phase on the workers that it receives from the channel, and
// returns when every task is done. A worker gets one task at a time. If call returns false, the
// worker has failed: its task is reassigned, and it gets no further tasks.
func Schedule(tasks int, workers <-chan string, call func(worker string, task int) bool) {
	t := newTable(tasks, 0)
	done := make(chan struct{})
	go func() {
		for {
			select {
			case worker := <-workers:
				go t.employ(func(r run) bool { return call(worker, r.task) })
			case <-done:
				return
			}
		}
	}()
	t.wait()
	close(done)
}

// employ gives tasks to one worker, until all are done. It returns false if the worker has
// failed.
func (t *table) employ(do func(run) bool) bool {
	for {
		r, more := t.take()
		if !more {
			return true
		}
		if !do(r) {
			t.giveUp(r)
			return false
		}
		t.finish(r)
	}
}
