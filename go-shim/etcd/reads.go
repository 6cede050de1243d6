package etcd

import (
	"bytes"
	"time"

	"pontoon.dev/go-shim/internal/core"
)

// reads are those that wait for the leader. A program asks again with the same context if
// it waits too long. It gets one answer all the same: etcd's server has room for one, and a
// surplus one blocks it for a second. That is raft/v3 3.6; 3.7 answers every request (mergesReads).
type reads struct {
	number  uint64 // of the latest, for the core
	asked   []ask  // the numbers up to there, without gaps
	open    map[string]*request
	answers []ReadState
}

// request is what a program asks for with one context, perhaps several times.
type request struct {
	context    []byte
	asks       int // that are in reads.asked
	isAnswered bool
}

type ask struct {
	request *request
	due     uint64 // the tick at which it is forgotten: its answer is lost
}

// newReads begins where no node of this server has been.
func newReads() reads {
	return reads{number: uint64(time.Now().UnixNano()), open: map[string]*request{}}
}

// ReadIndex requests the index up to which the log must be applied for a linearizable read. The
// result arrives in Ready.ReadStates, unless a message is lost or there is no leader.
func (rn *RawNode) ReadIndex(rctx []byte) {
	r := &rn.reads
	for len(r.asked) > 0 && (r.asked[0].request.isAnswered || r.asked[0].due <= rn.ticks) {
		over := r.asked[0].request
		if over.asks--; over.asks == 0 {
			r.close(over)
		}
		r.asked = r.asked[1:]
	}
	asked := r.open[string(rctx)]
	if asked == nil || !mergesReads {
		asked = &request{context: bytes.Clone(rctx)}
		r.open[string(rctx)] = asked
	}
	asked.asks++
	r.number++
	r.asked = append(r.asked, ask{asked, rn.in(lossTimeout)})
	_ = rn.took(rn.core.Read(rn.now, r.number))
}

// close lets the next read with this context be a new one.
func (r *reads) close(closed *request) {
	if r.open[string(closed.context)] == closed {
		delete(r.open, string(closed.context))
	}
}

// takeReads answers what the core has answered.
func (rn *RawNode) takeReads() {
	answers, err := rn.core.Reads()
	if err != nil {
		return
	}
	for _, answer := range answers {
		rn.reads.answer(answer)
	}
}

func (r *reads) answer(answer core.Read) {
	age := r.number - answer.Read
	if age >= uint64(len(r.asked)) {
		return // forgotten
	}
	this := &r.asked[uint64(len(r.asked))-1-age]
	if answer.HasIndex == 0 {
		this.due = 0
		return
	}
	if asked := this.request; !asked.isAnswered {
		asked.isAnswered = true
		r.close(asked)
		r.answers = append(r.answers, ReadState{Index: answer.Index, RequestCtx: asked.context})
	}
}
