package rafttest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// recorder is a harness that lists what is done to it. Server 2 leads, and connected servers apply at once.
type recorder struct {
	silent
	cluster *Cluster
	away    map[int]bool
	index   int
	calls   []string
}

func (r *recorder) note(call string, server int, away bool) {
	r.calls = append(r.calls, fmt.Sprint(call, server))
	r.away[server] = away
}

func (r *recorder) Connected(i int) bool  { return !r.away[i] }
func (r *recorder) Disconnect(i int)      { r.note("disconnect", i, true) }
func (r *recorder) Crash(i int)           { r.note("crash", i, true) }
func (r *recorder) Connect(i int)         { r.note("connect", i, false) }
func (r *recorder) Restart(i int)         { r.note("restart", i, false) }
func (r *recorder) GetState() (int, bool) { return 3, true }

func (r *recorder) Raft(i int) Raft {
	if i == 2 {
		return r
	}
	return follower{}
}

func (r *recorder) Start(command interface{}) (int, int, bool) {
	r.calls = append(r.calls, fmt.Sprint(command))
	r.index++
	r.cluster.forEach(func(server int) {
		if !r.away[server] {
			r.cluster.Log(server).Apply(r.index, command)
		}
	})
	return r.index, 3, true
}

func TestStepsRunInOrderAroundTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{away: map[int]bool{}}
		r.cluster = NewCluster(t, 3, r)
		Persist3(r.cluster)
		const want = "101 disconnect1 102 crash2 crash0 connect1 restart2 103 restart0 104"
		if got := strings.Join(r.calls, " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestRaftWithoutElectionsFailsInTheFirstStep(t *testing.T) {
	for want, test := range map[string]func(*Cluster){
		"the servers elect a first leader": ReElection,
		"all servers agree":                Backup,
		"a first command is committed":     Figure8,
	} {
		var cluster *Cluster
		said, _ := verdict(t, func(c *Cluster) {
			cluster = c
			test(c)
		})
		if said == "" || cluster.label != want {
			t.Errorf("failed with %q in step %q, want step %q", said, cluster.label, want)
		}
	}
}
