package rig

import (
	"fmt"
	"slices"
	"strings"
)

// Facts are what a step or an observation says, as fields. Programs read them instead of the text.
type Facts struct {
	// Brief is the text without the state of every server.
	Brief string
	// Servers has the IDs of the servers that the text names, in its order.
	Servers []int
	// Index is the log index that the observation is about, or 0.
	Index int
	// Waited is true if the fault is that something did not happen in time.
	Waited bool
	// Blocked is the method of the Raft whose call did not return, or "".
	Blocked string
	// Overtaker is the index of the snapshot that came before the command at Index on applyCh, or 0.
	Overtaker int
	// LeftTerm is true if the first server left the term that the second one led.
	LeftTerm bool
	// Precondition is true if the scenario saw the fault while it checked a precondition. It then ends as [Unreached].
	Precondition bool
	// Lock is the site that the text names, at which the scenario holds goroutines, or "".
	Lock LockSite
	// States describes each running server at the time of an observation.
	States []State
}

// State is what the cluster knows about a running server. Each field is as in [Server].
type State struct {
	ID, Term, Applied int
	Leads             bool
}

// serverList is an argument of a format that names several servers.
type serverList interface{ Servers() []*Server }

// with adds a formatted text, and the servers, the command and the lock among its arguments.
func (f Facts) with(format string, args ...any) *Facts {
	f.Brief = fmt.Sprintf(format, args...)
	name := func(s *Server) {
		if s != nil && !slices.Contains(f.Servers, s.ID) {
			f.Servers = append(f.Servers, s.ID)
		}
	}
	for _, arg := range args {
		switch arg := arg.(type) {
		case *Server:
			name(arg)
		case *incarnation:
			name(arg.Server)
		case serverList:
			for _, s := range arg.Servers() {
				name(s)
			}
		case LockSite:
			f.Lock = arg
		case *Command:
			if arg != nil && f.Index == 0 {
				f.Index = arg.Index
			}
		}
	}
	return &f
}

// observation returns the record of a fault, with the state of every server.
func (c *Cluster) observation(kind Kind, facts *Facts) Record {
	facts.States = c.states()
	r := Record{Kind: kind, Text: facts.Brief, Facts: facts, Exempt: c.unmet != ""}
	if facts.Waited {
		r.Text += " " + c.States()
	}
	return r
}

func (c *Cluster) states() (all []State) {
	for id := range c.Servers {
		if s := c.server(id); s.Up() {
			all = append(all, State{ID: id, Term: s.Term, Applied: s.Applied, Leads: s.Leads})
		}
	}
	return all
}

// States returns a sentence that gives each running server's term, whether it is the leader, and
// how far it has applied the log.
func (c *Cluster) States() string {
	var states []string
	for _, s := range c.states() {
		state := fmt.Sprintf("S%d is in term %d", s.ID, s.Term)
		if s.Leads {
			state = fmt.Sprintf("S%d leads term %d", s.ID, s.Term)
		}
		if len(c.commands) > 0 {
			state += fmt.Sprintf(" and has applied up to index %d", s.Applied)
		}
		states = append(states, state)
	}
	return strings.Join(states, "; ") + "."
}
