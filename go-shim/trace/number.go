package trace

import (
	"cmp"
	"os"
	"slices"
	"time"
)

// Number converts a server's 64-bit ID to the number (0, 1, 2, ...) that stands for it in the
// Server and Peer fields of events. A new ID gets the next unused number, and a [Name] event
// records the pair. The first call must pass the ID of this process's own server, which thus gets
// number 0. Different processes may number a server differently, but [Read] makes the numbers
// consistent when it merges their files.
func (r *Recorder) Number(id uint64) int {
	if r == nil {
		return None
	}
	at := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	number, known := r.numbers[id]
	if !known {
		if r.numbers == nil {
			r.numbers = map[uint64]int{}
		}
		number = len(r.numbers)
		r.numbers[id] = number
		r.record(r.name(id), r.after(at))
	}
	return number
}

// name is the Name of a server that has a number.
func (r *Recorder) name(id uint64) *Event {
	e := &Event{Kind: Name, Server: r.numbers[id], Peer: None, Digest: id}
	if e.Server == 0 {
		e.Text, _ = os.Hostname()
	}
	return e
}

// naming is a Name of a part, which has the number for a server.
type naming struct {
	at           time.Duration
	part, number int
	id           uint64
}

// renumber gives a server that has a Name the same number in all parts. The first one to
// be named is number 0.
func renumber(parts []part) {
	var names []naming
	for i := range parts {
		for _, e := range parts[i].events {
			if e.Kind == Name {
				names = append(names, naming{e.At, i, e.Server, e.Digest})
			}
		}
	}
	slices.SortStableFunc(names, func(a, b naming) int { return cmp.Compare(a.at, b.at) })
	numbers := map[uint64]int{}
	renamed := make([]map[int]int, len(parts))
	for _, n := range names {
		if _, known := numbers[n.id]; !known {
			numbers[n.id] = len(numbers)
		}
		if renamed[n.part] == nil {
			renamed[n.part] = map[int]int{}
		}
		renamed[n.part][n.number] = numbers[n.id]
	}
	for i := range parts {
		parts[i].renumber(renamed[i])
	}
}

// renumber changes the numbers of servers, those that are in the map.
func (p *part) renumber(numbers map[int]int) {
	if len(numbers) == 0 {
		return
	}
	for i := range p.events {
		for _, server := range []*int{&p.events[i].Server, &p.events[i].Peer} {
			if number, named := numbers[*server]; named {
				*server = number
			}
		}
	}
}
