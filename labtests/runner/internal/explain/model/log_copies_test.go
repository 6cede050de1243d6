package model

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// plainLog is a Log as a slice: terms[i] belongs to index i, and those below base are unused.
type plainLog struct {
	base  uint64
	terms []uint64
}

func (p *plainLog) last() uint64 { return uint64(len(p.terms) - 1) }

func (p *plainLog) resize(last uint64) {
	p.terms = append(slices.Clone(p.terms), make([]uint64, last)...)[:max(last, p.base)+1]
}

func (p *plainLog) compact(index, term uint64) {
	if index > p.base {
		p.resize(max(index, p.last()))
		p.base, p.terms[index] = index, term
	}
}

func TestLogsBehaveLikeIndependentSlices(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		logs, plain := make([]Log, 2), []plainLog{{terms: []uint64{0}}, {terms: []uint64{0}}}
		for step := range 300 {
			i := r.IntN(2)
			log, p, other := &logs[i], &plain[i], &plain[1-i]
			index, term := p.last()+3-min(p.last()+2, r.Uint64N(5)), r.Uint64N(4)
			switch r.IntN(20) {
			case 0:
				*log, *p = logs[1-i], *other
			case 1:
				log.compact(index, term)
				p.compact(index, term)
			case 2:
				log.truncate(index)
				p.resize(min(index-1, p.last()))
			case 3:
				log.copyFrom(&logs[1-i], index, other.last())
				p.compact(other.base, other.terms[other.base])
				p.resize(min(index-1, p.last()))
				p.terms = append(p.terms, other.terms[min(len(p.terms), len(other.terms)):]...)
			default:
				if log.put(index, index+1, term); index > p.base {
					p.resize(index - 1)
					p.terms = append(p.terms, term, term)
				}
			}
			for at := p.base; at <= p.last(); at++ {
				if log.Last() != p.last() || log.Term(at) != p.terms[at] {
					t.Fatalf("seed %d, step %d: term %d at index %d of %d, want %+v", seed, step, log.Term(at), at, log.Last(), *p)
				}
			}
		}
	}
}
