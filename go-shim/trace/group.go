package trace

import (
	"reflect"
	"sync"
)

// joined has the groups, other than 0, of servers that are about to start and
// record events themselves, by their persisters.
var joined sync.Map

// Join records the group of the server that will use this persister. Call it before that server
// starts.
func Join(persister any, group uint16) {
	if group > 0 && isKey(persister) {
		joined.Store(persister, group)
	}
}

// Joined returns the group that Join recorded for the persister, and forgets it. It returns 0 if
// there is none.
func Joined(persister any) uint16 {
	if !isKey(persister) {
		return 0
	}
	group, _ := joined.LoadAndDelete(persister)
	number, _ := group.(uint16)
	return number
}

func isKey(v any) bool { return v != nil && reflect.ValueOf(v).Comparable() }
