package mapreduce

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
)

// Coordinator assigns the tasks of one job to the workers that connect to its socket.
type Coordinator struct {
	files         []string
	maps, reduces *table
}

// assignment is a task as its worker gets it. The worker answers when it is done.
type assignment struct {
	Map     string   // the file to map; empty for a reduce
	Between []string // the files that the map writes, or the reduce reads
	Draft   string   // where a reduce writes
	Out     string   // what it calls that file when it is complete
}

// NewCoordinator starts the coordinator of a job that has one map task for each input file and one
// reduce task for each partition. It listens for workers on a Unix socket at the given path, after
// removing any file that an earlier coordinator left there. It does not open the input files: it
// only passes their names to the workers, which may run in another directory.
func NewCoordinator(socket string, files []string, partitions int) *Coordinator {
	c := &Coordinator{files: files, maps: newTable(len(files), Patience), reduces: newTable(partitions, Patience)}
	if err := os.Remove(socket); !errors.Is(err, fs.ErrNotExist) {
		check(err)
	}
	listener, err := net.Listen("unix", socket)
	check(err)
	go func() {
		for {
			worker, err := listener.Accept()
			check(err)
			go c.serve(worker)
		}
	}()
	return c
}

// Done blocks until all output files of the job are complete, and returns true. It blocks instead
// of returning false because the lab's main function sleeps for a second after each false result.
func (c *Coordinator) Done() bool {
	c.reduces.wait()
	return true
}

// serve gives tasks to one worker. When all are done it leaves the connection open: the
// worker ends when the coordinator's process does, and the system closes the connection.
func (c *Coordinator) serve(worker net.Conn) {
	defer worker.Close()
	out, in := gob.NewEncoder(worker), gob.NewDecoder(worker)
	do := func(a assignment) bool {
		var done bool
		return out.Encode(a) == nil && in.Decode(&done) == nil
	}
	partitions := len(c.reduces.tasks)
	alive := c.maps.employ(func(r run) bool {
		a := assignment{Map: c.files[r.task]}
		for p := range partitions {
			a.Between = append(a.Between, between(r.task, p, r.number))
		}
		return do(a)
	}) && c.reduces.employ(func(r run) bool {
		a := assignment{Draft: fmt.Sprintf("mr-draft-%d.%d", r.task, r.number), Out: fmt.Sprintf("mr-out-%d", r.task)}
		for m, number := range c.maps.winners() {
			a.Between = append(a.Between, between(m, r.task, number))
		}
		return do(a)
	})
	if alive {
		_, _ = io.Copy(io.Discard, worker) // until the worker ends
	}
}

// between names the file with one partition of what a run of a map has made.
func between(mapTask, partition, run int) string {
	return fmt.Sprintf("mr-%d-%d.%d", mapTask, partition, run)
}
