package lines

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

// The state of a service is copied whenever a replica is about to apply a command, and compared with the
// first copy for the same log index. That may be another replica's, or its own from before a restart.
//
// A service also has fields that are its server's own. A field is taken for one if a goroutine other than
// the applier writes it, if it holds channels, if log indexes are its keys, or if replicas that have
// applied the same log from the start differ in a number or in which numbered elements they have.

const (
	// After fullWork nodes only every second index is compared, and half as many after each further moreWork.
	fullWork = 1_500_000
	moreWork = 150_000

	maxDifferences = 3
)

var (
	// bookkeeping matches the numbers that describe a server's progress, which a restart may reset.
	bookkeeping = regexp.MustCompile(`(?i)appl|index|idx|snap|term|size|persist|count$|leader|^(me|id|dead)$|max`)

	unreplicated = map[string]bool{} // "Type.field"
	clerkKeys    = map[string]bool{} // as labels
	groups       = map[uint16]*replicas{}
	snapshots    = map[[2]int]int64{} // by group and server: the highest index of a snapshot
	differences  []found
	work         int
)

// part is a field of a service's struct, or of a struct that it refers to.
type part struct {
	path, field string
	*node
}

// state is a copy of one replica's parts.
type state struct {
	server      *Server
	restored    bool // from a snapshot
	provisional bool // it was copied while its index was being applied
	parts       map[string]part
}

// replicas has the first state of a group for each index.
type replicas struct {
	states  map[int64]*state
	latest  int64 // the highest index in states
	tracked int64 // up to which every change of a clerk's key is recorded
}

type found struct {
	difference
	server, peer *Server
	index        int64
	at           time.Time // of the comparison
}

// Write notes that the calling goroutine writes a field of a service, named as "Type.field". The labrun tool
// inserts a call before each such statement.
func Write(field string) {
	if !on || unreplicated[field] {
		return
	}
	if g := current(); g != nil && g.receivers == nil && !slices.ContainsFunc(callers().frames, frame.constructs) {
		unreplicated[field] = true
	}
}

// Applier compares the state of a service with the states of its replicas. The labrun tool inserts a call
// after each receive from applyCh, with a pointer to the service's struct.
func Applier(service any) {
	g := current()
	if g == nil || g.received == nil || g.server == nil || g.server.killed {
		return
	}
	s, e := g.server, g.received
	g.received, s.service = nil, reflect.ValueOf(service)
	if index := int64(e.Index); e.Flag {
		s.restored, s.applied = true, 0
		s.noteSnapshot(index)
	} else {
		s.restored = s.restored || s.highest == 0 && index > 1
		s.sample(index-1, false)
		s.applied, s.highest = index, max(s.highest, index)
	}
}

func (s *Server) noteSnapshot(index int64) {
	key := [2]int{int(s.group), s.id}
	snapshots[key] = max(snapshots[key], index)
}

// sampleIdle compares the state of a service that waits for its next message.
func (s *Server) sampleIdle() {
	if s != nil && !s.killed && s.applied > 0 {
		s.sample(s.applied, false)
	}
}

// sample compares the service's state, which must be that after an index.
func (s *Server) sample(index int64, provisional bool) {
	stride := int64(1)
	if work > fullWork {
		stride <<= min(1+(work-fullWork)/moreWork, 30)
	}
	// A service skips the entries that its snapshot covers.
	if !s.service.IsValid() || index < 1 || index%stride != 0 || index < s.highest || index < snapshots[[2]int{int(s.group), s.id}] {
		return
	}
	if groups[s.group] == nil {
		groups[s.group] = &replicas{states: map[int64]*state{}}
	}
	r := groups[s.group]
	first := r.states[index]
	if provisional && first != nil {
		return
	}
	now, w := &state{s, s.restored, provisional, map[string]part{}}, &walker{}
	now.collect(w, "", s.service)
	work += w.nodes
	if first == nil || first.provisional && !(now.restored && first.server != s) {
		r.keep(index, now, stride == 1 && !now.hasDiverged())
	} else {
		r.compare(index, now, first)
	}
}

// collect copies the fields of the struct that v points to, and of the structs that those refer to.
func (st *state) collect(w *walker, prefix string, v reflect.Value) {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() || slices.Contains(w.owners, v.Pointer()) {
			return
		}
		w.owners, v = append(w.owners, v.Pointer()), v.Elem()
	}
	for _, f := range fieldsOf(v.Type()) {
		value, path := v.Field(f.index), prefix+f.label
		if value.Kind() == reflect.Interface {
			value = value.Elem()
		}
		switch inner := reflect.Indirect(value); {
		case unreplicated[f.field] || !inner.IsValid():
		case inner.Kind() == reflect.Struct && isData(inner.Type()):
			st.collect(w, path, value)
		case (inner.CanInt() || inner.CanUint() || inner.Kind() == reflect.Bool) && bookkeeping.MatchString(f.label[1:]):
		default:
			w.channels = false
			st.parts[path] = part{path[1:], f.field, w.walk(value, 0)}
			unreplicated[f.field] = w.channels
		}
	}
}

// hasDiverged reports whether a replica has differed from another in a field with clerks' keys. Its changes
// against their states are then not the work of one entry.
func (st *state) hasDiverged() bool {
	return slices.ContainsFunc(differences, func(f found) bool {
		return (f.server == st.server || f.peer == st.server) && strings.Contains(f.path, `["`)
	})
}

// keep stores the first state for an index. With track, it records how the clerks' keys have changed.
func (r *replicas) keep(index int64, now *state, track bool) {
	before := r.states[r.latest]
	if r.states[index] = now; now.provisional || index <= r.latest {
		return
	}
	if r.latest = index; track {
		r.tracked = index
	}
	for _, path := range sortedKeys(now.parts) {
		p, old := now.parts[path], &node{}
		if before != nil && before.parts[path].node != nil {
			old = before.parts[path].node
		}
		if old.hash == p.hash {
			now.parts[path] = part{p.path, p.field, old} // saves memory
		} else if track {
			now.recordChanges(index, p.path, p.node, old)
		}
	}
}

func (st *state) recordChanges(index int64, path string, now, before *node) {
	for _, pair := range changed(now, before) {
		a, b := pair[0], pair[1]
		if !clerkKeys[a.label] {
			st.recordChanges(index, path+a.label, a, b)
			continue
		}
		l := st.server.line(trace.LineStored, "")
		l.Name, l.Text, l.Value = path+a.label, a.String(), index
		record(l)
	}
}

func (r *replicas) compare(index int64, now, first *state) {
	for _, path := range sortedKeys(now.parts) {
		p, other := now.parts[path], first.parts[path]
		if other.node == nil || other.hash == p.hash || unreplicated[p.field] || slices.ContainsFunc(differences, func(f found) bool { return f.fields[len(f.fields)-1] == p.field }) {
			continue
		}
		d, differs := compare(p.path, p.node, other.node, true)
		scalar := p.children == nil && other.children == nil && !strings.HasPrefix(d.one+d.other, "[") && !strings.HasSuffix(d.other, "]")
		switch {
		case !differs || now.restored && r.isLater(index, p):
		case !now.restored && !first.restored && (d.missing || scalar), d.missing && r.keyedByIndex(path):
			unreplicated[p.field] = true
		default:
			d.fields = append(d.fields, p.field)
			differences = append(differences, found{d, now.server, first.server, index, time.Now()})
		}
	}
}

// isLater reports whether a part has the value that belongs to a later index. The service may have restored
// a snapshot that the trace does not show.
func (r *replicas) isLater(index int64, p part) bool {
	for at, st := range r.states {
		if later := st.parts["."+p.path]; at > index && p.hash != 0 && later.node != nil && later.hash == p.hash {
			return true
		}
	}
	return false
}

// keyedByIndex reports whether a map has had the latest log index as a key in most states.
func (r *replicas) keyedByIndex(path string) bool {
	balance := 0
	for index, st := range r.states {
		label := "[" + strconv.FormatInt(index, 10) + "]"
		if p := st.parts[path]; p.node != nil && slices.ContainsFunc(p.children, func(n *node) bool { return n.label == label }) {
			balance++
		} else if p.node != nil && p.hash != 0 {
			balance--
		}
	}
	return balance > 0
}

// reportReplicas records the first differences in the fields that have turned out to be replicated.
func reportReplicas() {
	differences = slices.DeleteFunc(differences, func(f found) bool {
		return slices.ContainsFunc(f.fields, func(field string) bool { return unreplicated[field] })
	})
	for _, f := range differences[:min(len(differences), maxDifferences)] {
		l := f.server.line(trace.LineDiffer, "")
		l.Peer, l.Value, l.Name, l.Text = f.peer.id, f.index, f.path, f.one+"\n"+f.other
		l.Age = max(time.Since(f.at), time.Nanosecond) // 0 means unknown
		record(l)
	}
	for _, group := range sortedKeys(groups) {
		record(trace.Line{Kind: trace.LineStored, Group: group, Server: trace.None, Peer: trace.None, Value: groups[group].tracked})
	}
}
