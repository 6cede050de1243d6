package transport

import "maps"

// turnsKept is the number of groups up to which turns does not look for finished requests.
const turnsKept = 64

// turns orders the requests of one connection, within each group.
type turns struct {
	latest map[uint64]chan struct{} // by group; closed when the next request may begin
	kept   int                      // by the latest pruning
}

// add records a group's latest request. It prunes the finished ones whenever the map has doubled, so that
// deleted groups do not add up on a connection that lasts.
func (t *turns) add(group uint64, turn chan struct{}) {
	if len(t.latest) >= max(2*t.kept, turnsKept) {
		maps.DeleteFunc(t.latest, func(_ uint64, turn chan struct{}) bool { return isOver(turn) })
		t.kept = len(t.latest)
	}
	t.latest[group] = turn
}

func isOver(turn <-chan struct{}) bool {
	select {
	case <-turn:
		return true
	default:
		return false
	}
}

// wait returns when every request has begun.
func (t *turns) wait() {
	for _, turn := range t.latest {
		<-turn
	}
}
