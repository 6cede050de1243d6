package mapreduce

import (
	"sync"
	"time"
)

// Patience is the timeout for a task: if a worker takes longer, the task is also assigned to
// another worker. It must exceed 5 s, because the labs' tests have tasks that take that long and
// check that they run only once.
const Patience = 10 * time.Second

// table has the tasks of one phase, by their numbers from 0.
type table struct {
	patience time.Duration // 0 is without end

	mu      sync.Mutex
	changed *sync.Cond
	tasks   []task
	left    int // tasks that are not done
	runs    int // that have begun
}

// task tells of its runs by their numbers, from 1; 0 is none.
type task struct {
	running int // the latest one, unless it was given up
	winner  int // the one that did the task
}

// run is one attempt to do a task.
type run struct{ task, number int }

func newTable(tasks int, patience time.Duration) *table {
	t := &table{patience: patience, tasks: make([]task, tasks), left: tasks}
	t.changed = sync.NewCond(&t.mu)
	return t
}

// take hands out a task, once there is one to do that nobody works on. It returns false
// when all are done.
func (t *table) take() (run, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; t.left > 0; t.changed.Wait() {
		for i := range t.tasks {
			if t.tasks[i] == (task{}) {
				return t.begin(i), true
			}
		}
	}
	return run{}, false
}

func (t *table) begin(i int) run {
	t.runs++
	t.tasks[i].running = t.runs
	r := run{task: i, number: t.runs}
	if t.patience > 0 {
		time.AfterFunc(t.patience, func() { t.giveUp(r) })
	}
	return r
}

// giveUp lets another worker have the task, unless one has it already.
func (t *table) giveUp(r run) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tasks[r.task].running == r.number {
		t.tasks[r.task].running = 0
		t.changed.Broadcast()
	}
}

// finish notes that a run has done its task. The first one counts, even if it had been
// given up.
func (t *table) finish(r run) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tasks[r.task].winner == 0 {
		t.tasks[r.task].winner = r.number
		t.left--
		t.changed.Broadcast()
	}
}

// wait returns when all tasks are done.
func (t *table) wait() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.left > 0 {
		t.changed.Wait()
	}
}

// winners are the numbers of the runs that counted, by task.
func (t *table) winners() []int {
	t.mu.Lock()
	defer t.mu.Unlock()
	var numbers []int
	for _, task := range t.tasks {
		numbers = append(numbers, task.winner)
	}
	return numbers
}
