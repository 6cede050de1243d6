package explain

import (
	"fmt"

	"pontoon.dev/go-shim/trace"
)

var selfCheck = check{
	Rule{
		ID: "self-check", Title: "A server stopped because an internal check failed", Section: "Figure 3",
		Says:  "A server that finds its own state invalid stops.",
		Check: "Read the server's error message, and the request that it was handling.",
	}, watchSelf,
}

func watchSelf(c *cluster, report report) watch {
	return func(e step) {
		if e.Kind != trace.Failure || e.Server < 0 {
			return
		}
		s, doing := c.server(e.Server), ""
		servers, witnesses := []int{s.id}, []int{s.roleAt}
		for _, k := range s.open {
			if plain(k.request) {
				doing = fmt.Sprintf(" It was handling %s from server %d in term %d.", request(k.request), k.from, k.request.Term)
				servers, witnesses = append(servers, k.from), append(witnesses, k.sent, k.handled)
			}
		}
		report(e, servers, witnesses, "Server %d, %s in term %d, stopped with an error: %s%s", s.id, roleName(s.role), s.term, sentence(e.Text), doing)
	}
}
