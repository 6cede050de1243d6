package trace

import (
	"reflect"
	"sync"
)

// joined has the groups, other than 0, of servers that are about to start and
// record events themselves, by their persisters.
var joined sync.Map

// Join notes which Raft group (cluster) a server belongs to, in a test that has several. The server
// is identified by the persister that it will use. Call Join before the server starts, so that it
// can look up its group with [Joined] and put it in its events.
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
