package rafttest

import (
	"errors"
	"time"
)

var errInjected = errors.New("rafttest: injected storage failure")

// calm is a link without a fault. Its delay makes replicas apply a command at different times.
var calm = Link{Delay: time.Millisecond, Jitter: time.Millisecond}

// disturb submits commands and injects faults for the duration of the run, and returns the number
// of faults. Its random choices do not depend on what the cluster does.
func (tr *trial[F]) disturb() (faults int) {
	tr.heal()
	end, nextFault := time.Now().Add(tr.spec.Duration), time.Now().Add(5*time.Second)
	for active := 0; time.Now().Before(end) && tr.history.failure() == nil; {
		for range 1 + tr.commands.IntN(4) {
			tr.submit(tr.spec.Command(tr.commands))
		}
		if time.Now().After(nextFault) {
			time.Sleep(tr.upTo(10 * time.Millisecond)) // the commands are in flight
			if active > tr.faults.IntN(3) {
				tr.heal()
				active = 0
				nextFault = time.Now().Add(tr.upTo(40 * time.Second))
			} else {
				tr.inject()
				active, faults = active+1, faults+1
				nextFault = time.Now().Add(tr.upTo(15 * time.Second))
			}
		}
		time.Sleep(tr.upTo(2 * time.Second))
		tr.checkNodes()
	}
	return faults
}

func (tr *trial[F]) upTo(limit time.Duration) time.Duration {
	return time.Duration(tr.faults.Int64N(int64(limit)))
}

func (tr *trial[F]) anyServer() uint64 { return tr.Voters[tr.faults.IntN(len(tr.Voters))] }

func (tr *trial[F]) inject() {
	id, other := tr.anyServer(), tr.anyServer()
	switch tr.faults.IntN(10) {
	case 0, 1:
		tr.Crash(id)
	case 2:
		tr.Start(id)
	case 3:
		tr.StartAll()
	case 4, 5:
		tr.Network.Partition(id, other)
	case 6:
		tr.Network.SetLink(id, other, Link{Down: true})
	case 7:
		tr.Network.SetLinks(Link{
			Loss: tr.faults.Float64() / 4, Duplication: 0.1, Delay: tr.upTo(50 * time.Millisecond), Jitter: tr.upTo(300 * time.Millisecond),
			BytesPerSecond: 100_000 + tr.faults.IntN(1_000_000),
		})
	case 8:
		tr.Stores[id].SetDelay(tr.upTo(3 * time.Second))
	case 9:
		if tr.Nodes[id] != nil {
			tr.Stores[id].Fail(errInjected)
		}
	}
}

// heal ends all faults and starts the servers that are down.
func (tr *trial[F]) heal() {
	tr.Network.Partition()
	tr.Network.SetLinks(calm)
	for _, id := range tr.Voters {
		tr.Stores[id].Fail(nil)
		tr.Stores[id].SetDelay(time.Millisecond)
		if tr.Nodes[id] == nil {
			tr.Start(id)
		}
	}
}
