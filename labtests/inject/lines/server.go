package lines

import (
	"reflect"
	"slices"

	"pontoon.dev/go-shim/trace"
)

// Server tracks the state variables of one Raft server from its start until it is killed, in order
// to record which source lines change them. The methods of a nil *Server do nothing.
type Server struct {
	group       uint16
	id, peers   int
	constructor string // the line that declares it
	made        bool   // the constructor has returned
	killed      bool

	raft     reflect.Value // a pointer; invalid until it is known
	from, to uintptr       // the addresses of its struct
	fields   []*field
	guards   []guard // one for each line, oldest first

	service          reflect.Value // a pointer to the struct of the service on top of it, if that is known
	applied, highest int64         // the command that the service received last, and the highest one
	restored         bool          // the service's state comes from a snapshot
}

// servers are all incarnations, oldest first, and live are those that have not been killed.
var servers, live []*Server

// Making starts tracking a new Raft server. Call it at the start of the server's constructor, with
// the number of the server's Raft group (cluster), the server's index in that group, and the
// group's size. It returns nil if source lines are not being recorded.
func Making(group uint16, id, peers int) *Server {
	g := current()
	if g == nil {
		return nil
	}
	g.server = &Server{group: group, id: id, peers: peers}
	if frames := callers().frames; len(frames) > 0 {
		g.server.constructor = frames[0].String()
	}
	servers, live = append(servers, g.server), append(live, g.server)
	return g.server
}

// Made finds Raft's state variables in raft, the value that the server's constructor returns, and
// records their values. It is called when the constructor returns.
func (s *Server) Made(raft any) {
	if g := current(); s != nil && g != nil {
		s.adopt(raft)
		s.compare(g, false)
		s.made = true
		s.recordInitial()
		g.server, g.call, g.assigned = nil, 0, nil // the service may restore its state next
	}
}

// Killed stops recording changes to the server's state. It is called when the server is killed.
func (s *Server) Killed() {
	if s != nil {
		s.compare(nil, false)
		s.killed, s.fields, s.service = true, nil, reflect.Value{}
		live = slices.DeleteFunc(live, func(other *Server) bool { return other == s })
	}
}

func (s *Server) isKilled() bool { return s != nil && s.killed }

// Runs notes that the calling goroutine is now running code of server s. Source lines that are
// recorded on this goroutine from now on are attributed to s.
func (s *Server) Runs() {
	if g := current(); g != nil {
		g.server = s
	}
}

func (s *Server) line(kind trace.LineKind, stack string) trace.Line {
	l := trace.Line{Kind: kind, Server: trace.None, Peer: trace.None, Stack: stack}
	if s != nil {
		l.Server, l.Group = s.id, s.group
	}
	return l
}

// adopt finds the fields of the server's struct, and notes their values.
func (s *Server) adopt(raft any) {
	v := reflect.ValueOf(raft)
	if s.raft.IsValid() || s.killed || s.constructor == "" || v.Kind() != reflect.Pointer || v.IsNil() || v.Elem().Kind() != reflect.Struct {
		return
	}
	s.raft, s.from, s.to = v, v.Pointer(), v.Pointer()+v.Type().Elem().Size()
	s.fields = findFields(v.Type().Elem(), s.peers)
	for _, f := range s.fields {
		f.update(s.raft)
	}
	s.recordInitial()
}

// recordInitial records the fields that have no recorded write. It waits for the constructor to return, because until
// then a field may only have the zero value of a new struct.
func (s *Server) recordInitial() {
	for _, f := range s.fields {
		if s.made && f.isUnwritten() {
			record(f.describe(s.line(trace.LineInitial, s.constructor)))
		}
	}
}

// serverAt returns the server whose struct contains an address, or nil. A Server keeps its
// struct alive, so addresses are not reused.
func serverAt(address uintptr) *Server {
	for _, s := range slices.Backward(servers) {
		if s.from <= address && address < s.to {
			return s
		}
	}
	return nil
}

// Before and [After] find out which statement changes Raft's state. The labrun tool inserts the two
// calls around each statement of the student's Raft that may do so. Before records any earlier
// changes, without a source line, so that After sees only the statement's own changes.
//
// The argument identifies the server. It is the pointer through which the statement assigns, such
// as rf in rf.term = 1, or nil if there is none.
func Before(root any) {
	if on {
		inspect(root, false)
	}
}

// After records the changes to Raft's state since the call of [Before], and attributes them to the
// calling source line. The labrun tool inserts a call after each statement that may change the
// state, with the same argument as for Before.
func After(root any) {
	if on {
		inspect(root, true)
	}
}

// Condition records any change of Raft's state, as [After] does, and returns its argument. The labrun
// tool wraps it around an if statement's condition that may have side effects, as in:
//
//	if lines.Condition(d.Decode(&rf.log) != nil) {
func Condition(value bool) bool {
	After(nil)
	return value
}

func inspect(root any, wrote bool) {
	g := current()
	if g == nil {
		return
	}
	if _, isRaft := root.(interface{ GetState() (int, bool) }); isRaft {
		if s := serverAt(reflect.ValueOf(root).Pointer()); s != nil {
			g.server = s
		} else if g.server != nil {
			g.server.adopt(root)
		}
	}
	if g.server != nil {
		g.server.compare(g, wrote)
	} else {
		compareAll(g, wrote)
	}
}

func compareAll(g *goroutine, wrote bool) {
	for _, s := range live {
		s.compare(g, wrote)
	}
}

// compare records the fields that have changed. If wrote is true, the calling line changed them.
func (s *Server) compare(g *goroutine, wrote bool) {
	for _, f := range s.fields {
		if !f.update(s.raft) {
			continue
		}
		f.written = true
		l := f.describe(s.line(trace.LineWrite, ""))
		if wrote {
			l.Stack, l.Call = callers().text, g.call
		}
		record(l)
	}
}
