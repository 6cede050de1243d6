package main

import (
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

func TestGetRangeAndTimeWorkBesideWrites(t *testing.T) {
	t.Parallel()
	db := newDatabase()
	node, err := raft.New(raft.Config{ID: 1, Voters: []uint64{1}}, db, &storage.Memory{}, new(transport.Network).Endpoint(1))
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	(&cluster{T: t}).until("the server leads", func() bool { return node.State().HasLeader })
	s := pipeTo(t, newServer(node, db, access{}))
	for _, step := range []struct{ commands, lastReply string }{
		{"SET a hello; GETRANGE a 1 -2", "$3 ell"},
		{"GETRANGE none 0 -1", "$0 "},
		{"DEL none; GETRANGE a x 1", "-ERR value is not an integer"},
		{"MULTI; GETRANGE a -1 9; APPEND a !; GETRANGE a -1 9; TIME; EXEC", "*4 $1 o :6 $1 ! *2 $10 "},
		{"WATCH a; MULTI; SET b 1; GETRANGE a 0 0; TIME; EXEC", "*3 +OK $1 h *2 $10 "},
		{"MULTI; EVAL return(redis.call('getrange','a',1,1)) 0; SET b 2; GETRANGE a 0 0; TIME; EXEC", "*4 $1 e +OK $1 h *2 $10 "},
		{"SET b 3; TIME", "*2 $10 "},
		{"ONCE name 1 GETRANGE a 0 0", "-ERR ONCE cannot take GETRANGE"},
	} {
		commands, got := strings.Split(step.commands, ";"), ""
		var pipeline string
		for _, command := range commands {
			pipeline += pack(strings.Fields(command)...)
		}
		io.WriteString(s, pipeline)
		for range commands {
			got = strings.Join(s.receive(), " ")
		}
		if !strings.HasPrefix(got, step.lastReply) {
			t.Errorf("%s: %s, want %s", step.commands, got, step.lastReply)
		}
	}
}

func TestTimeIsTheServersClock(t *testing.T) {
	simulate(t, 0, func(c simulated) {
		for _, node := range c.Nodes {
			fields := strings.Fields(c.session(node).call("TIME"))
			seconds, _ := strconv.ParseInt(fields[2], 10, 64)
			micros, _ := strconv.ParseInt(fields[4], 10, 64)
			if behind := time.Since(time.Unix(seconds, 1000*micros)); behind.Abs() > time.Millisecond {
				c.Errorf("TIME is %v, which is %v behind", fields, behind)
			}
		}
	})
}
