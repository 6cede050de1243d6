package explain

import (
	"fmt"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// clockFormat is how etcd writes times into its log.
const clockFormat = "2006-01-02T15:04:05.000Z"

// Names says for which servers the numbers stand, and when it was, if the servers are known
// by IDs: those of a service. Otherwise it is empty.
func Names(t *trace.Trace) string {
	var names []string
	known := map[int]bool{}
	for i := range t.Events {
		if e := &t.Events[i]; e.Kind == trace.Name && !known[e.Server] {
			known[e.Server] = true
			names = append(names, fmt.Sprintf("server %d is %x", e.Server, e.Digest))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("In this trace, %s. Time 0 s is %s.", strings.Join(names, ", "), t.Begin.Format(clockFormat))
}
