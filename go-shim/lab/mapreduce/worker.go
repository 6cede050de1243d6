package mapreduce

import (
	"encoding/gob"
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

// A coordinator that was started at the same time may need a moment. A worker that waits
// much longer for one that has ended holds up the tests.
const (
	dials     = 10
	dialPause = 100 * time.Millisecond
)

// Work runs tasks from the coordinator at a Unix socket, one at a time, and returns when the
// coordinator has exited. It writes its output files to the working directory.
func Work(socket string, mapF func(file, text string) []KeyValue, reduceF func(key string, values []string) string) {
	conn, err := net.Dial("unix", socket)
	for n := 1; err != nil && n < dials; n++ {
		time.Sleep(dialPause)
		conn, err = net.Dial("unix", socket)
	}
	if err != nil {
		return
	}
	defer conn.Close()
	in, out := gob.NewDecoder(conn), gob.NewEncoder(conn)
	for {
		var a assignment
		if in.Decode(&a) != nil {
			return
		}
		a.do(mapF, reduceF)
		if out.Encode(true) != nil {
			return
		}
	}
}

func (a *assignment) do(mapF func(file, text string) []KeyValue, reduceF func(key string, values []string) string) {
	if a.Map != "" {
		Map(a.Map, len(a.Between), func(p int) string { return a.Between[p] }, mapF)
		return
	}
	Reduce(a.Draft, a.Between, reduceF, func(w io.Writer, pair KeyValue) error {
		_, err := fmt.Fprintln(w, pair.Key, pair.Value)
		return err
	})
	check(os.Rename(a.Draft, a.Out))
}
