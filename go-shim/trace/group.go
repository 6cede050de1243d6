package trace

import (
	"reflect"
	"sync"
)

// joined has the groups, other than 0, of servers that are about to start and
// record events themselves, by their persisters.
var joined sync.Map

// Join notes which Raft group (cluster) a server belongs to, in a test that has several. Call it
// before the server starts. The labs' Raft constructor has no group parameter, so the group is
// noted under one of its arguments: the server's persister (its simulated disk). The constructor
// can then get the group from [Joined], for use in the events that it records.
func Join(persister any, group uint16) {
	if group > 0 && isKey(persister) {
		joined.Store(persister, group)
	}
}

// Joined returns the Raft group that [Join] noted for the server with this persister, and deletes
// the note. It returns 0 if there is none.
func Joined(persister any) uint16 {
	if !isKey(persister) {
		return 0
	}
	group, _ := joined.LoadAndDelete(persister)
	number, _ := group.(uint16)
	return number
}

func isKey(v any) bool { return v != nil && reflect.ValueOf(v).Comparable() }
