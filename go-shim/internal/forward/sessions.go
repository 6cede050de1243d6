package forward

import "math/rand/v2"

// Sessions is the receiver's side. It keeps one receipt for each lane of each sender.
// The zero value is ready. It is not safe for concurrent use.
type Sessions struct {
	// The issued numbers are in (base, last]. The base is random, so a restarted server does not
	// accept the requests whose receipts it has forgotten.
	base, last uint64
	latest     map[lane]receipt
}

type lane struct{ sender, number uint64 }

type receipt struct {
	session, sequence uint64
	reply             Message
}

// Open returns a session number that is higher than all earlier ones. It allocates nothing.
func (s *Sessions) Open() uint64 {
	if s.last == 0 {
		s.base = rand.Uint64() >> 1
		s.last, s.latest = s.base, map[lane]receipt{}
	}
	s.last++
	return s.last
}

// IsIssued reports whether Open has returned this number.
func (s *Sessions) IsIssued(session uint64) bool { return s.base < session && session <= s.last }

// age is how a batch relates to the latest one of its lane.
type age int

const (
	outdated age = iota // its session is unknown, or its sender has replaced it by a later one
	repeated
	fresh
)

func laneOf(request *Message) lane { return lane{request.From, request.Sequence % Lanes} }

func (s *Sessions) ageOf(request *Message) age {
	latest := s.latest[laneOf(request)]
	isSameSession := request.Session == latest.session
	switch {
	case !s.IsIssued(request.Session), request.Session < latest.session, isSameSession && request.Sequence < latest.sequence:
		return outdated
	case !isSameSession || request.Sequence > latest.sequence:
		return fresh
	default:
		return repeated
	}
}

// IsNew reports whether Once would execute a batch.
func (s *Sessions) IsNew(request *Message) bool { return s.ageOf(request) == fresh }

// Once calls execute for the first copy of a batch, and returns that reply for every copy. A
// rejection is kept too, or else a late copy could append commands whose callers were told otherwise.
// A batch that its sender has replaced by a later one on the same lane is not executed.
func (s *Sessions) Once(request *Message, execute func() Message) Message {
	switch s.ageOf(request) {
	case outdated:
		return Message{Status: Unknown}
	case fresh:
		s.latest[laneOf(request)] = receipt{request.Session, request.Sequence, execute()}
	}
	return s.latest[laneOf(request)].reply
}
