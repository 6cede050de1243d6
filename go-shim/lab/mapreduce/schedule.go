package mapreduce

// Schedule runs a job's map tasks or its reduce tasks, which are numbered from 0, and returns when
// all are done. The channel delivers each worker's name as that worker becomes available.
//
// The last argument is the function that runs one task on one worker. A worker gets one task at a
// time. If the function returns false, the worker has failed: its task is reassigned, and it gets
// no further tasks.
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
