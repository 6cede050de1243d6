package trace

import (
	"errors"
	"hash/maphash"
	"sort"
	"time"
)

// part is what a file holds. At of its events is in Unix time yet. A long trace
// has millions of events, so that what several of them say is there once.
type part struct {
	events []Event
	prints []Print
	lines  []Line
	names  []string // the strings that lines refer to
	// requests are those of calls that have not returned, by ID.
	requests map[uint64]*Message
	room     []Message // for the next ones
	texts    []string  // seen lately, each at the place of its hash
}

const (
	roomOfPart  = 1 << 10
	textsOfPart = 1 << 12
)

var (
	errEnough = errors.New("there are more events")
	seed      = maphash.MakeSeed()
)

// newPart has room for so many events.
func newPart(events int) part {
	return part{events: make([]Event, 0, events), requests: map[uint64]*Message{}, texts: make([]string, textsOfPart)}
}

// keep is for scan: it takes at most so many events.
func (p *part) keep(limit int) func(e Event) error {
	return func(e Event) error {
		if e.Kind == printed {
			p.prints = append(p.prints, Print{At: e.At, Before: len(p.events), Text: e.Text})
			return nil
		}
		if e.Kind == lineRecord || e.Kind == lineString {
			return p.keepLine(&e)
		}
		if len(p.events) == limit {
			return errEnough
		}
		e.Text = p.text(e.Text)
		if e.Message != nil {
			e.Message = p.message(&e)
		}
		p.events = append(p.events, e)
		return nil
	}
}

// message returns the one that stands for e's: of a Handle, Return and Lost the
// request that it is about, if that is known.
func (p *part) message(e *Event) *Message {
	id := e.Message.ID
	if e.Kind != Send && e.Kind != Reply {
		if sent := p.requests[id]; sent != nil {
			if e.Kind == Return {
				delete(p.requests, id)
			}
			return sent
		}
	}
	if len(p.room) == 0 {
		p.room = make([]Message, roomOfPart)
	}
	m := &p.room[0]
	p.room = p.room[1:]
	*m = *e.Message
	m.Method, m.Text = p.text(m.Method), p.text(m.Text)
	if e.Kind == Send {
		p.requests[id] = m
	}
	return m
}

// text returns the same text, if it was seen lately that one.
func (p *part) text(text string) string {
	if text == "" {
		return ""
	}
	seen := &p.texts[maphash.String(seed, text)%textsOfPart]
	if *seen != text {
		*seen = text
	}
	return *seen
}

// end leaves out what comes after a time.
func (p *part) end(until time.Duration) {
	p.events = p.events[:sort.Search(len(p.events), func(i int) bool { return p.events[i].At > until })]
}
