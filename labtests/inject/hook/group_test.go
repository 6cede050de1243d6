package hook

import (
	"fmt"
	"testing"
)

type sizedPersister struct{ size int }

func (p *sizedPersister) RaftStateSize() int { return p.size }

func TestGroupThatIsCreatedAgainIsANewOne(t *testing.T) {
	r := record(t)
	starts := 0
	start := func(me, size int) uint16 {
		var ends []*client
		for peer := range 2 {
			starts++
			e, name := &client{peer}, fmt.Sprint("end", starts)
			r.makeEnd("net", name, e)
			r.connect("net", name, fmt.Sprint("server-7-", peer))
			ends = append(ends, e)
		}
		persister := &sizedPersister{size}
		life := r.make("a Raft", false, ends, me, persister, make(chan int))
		life.Is(&raft{me})
		r.save(persister, []byte("state"), nil, false)
		return life.group
	}
	stop := func() {
		r.kill(member{0, 0})
		r.kill(member{0, 1})
	}
	first := [2]uint16{start(0, 0), start(1, 0)}
	stop()
	restarted := [2]uint16{start(0, 5), start(1, 0)} // a running group keeps a server that lost its state
	stop()
	again := [2]uint16{start(0, 0), start(1, 0)}
	if first != [2]uint16{0, 0} || restarted != first || again != [2]uint16{1, 1} {
		t.Errorf("groups %v, after a restart %v, created again %v", first, restarted, again)
	}
}
