package model

import (
	"context"
	"slices"

	"pontoon.dev/go-shim/internal/forward"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/raft/rafttest"
)

// endpoint makes a server the transport of its node, and records the addresses that the node names.
type endpoint struct {
	*rafttest.AddressedEndpoint
	events     <-chan raft.Event
	mayName    map[raft.Member]bool // the members in its own Bootstrap, if its storage was empty
	metForeign bool                 // another cluster's server has run where this one looks for a member

	// The server's mu guards these.
	named   map[raft.Member]use // every address that it gave to its transport or to a client
	joining *joinCall           // nil unless followJoin runs
}

// use is how a server has named an address.
type use int

const (
	adopted  use = iota // as the address of a member, or of a server that may become one
	borrowed            // only as a contact during Join
)

// SetAddress implements raft.Addresser.
func (s *server) SetAddress(id uint64, address string) {
	if m := (raft.Member{ID: id, Address: address}); !s.borrow(m) {
		s.name(m)
	}
	s.AddressedEndpoint.SetAddress(id, address)
}

func (s *server) name(members ...raft.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		if m.Address != "" {
			s.named[raft.Member{ID: m.ID, Address: m.Address}] = adopted
		}
	}
}

// names returns every member that the server has named so far.
func (s *server) names() (names []raft.Member) {
	for len(s.events) > 0 {
		s.name((<-s.events).Members...)
	}
	s.name(s.members()...)
	s.mu.Lock()
	defer s.mu.Unlock()
	for m := range s.named {
		names = append(names, m)
	}
	return names
}

// hasNamed reports whether the server has named another one, at the address where that runs now.
func (s *server) hasNamed(other *server) bool {
	return slices.Contains(s.names(), raft.Member{ID: other.id, Address: other.host.address})
}

// checkServer checks that a server of a recovered or restored cluster has named only the addresses
// that the operator gave to that cluster, or to the server itself.
func (w *raftWorld) checkServer(s *server) {
	w.noteForeigners(s)
	c := s.dir.cluster
	if c == nil || !c.isDerived {
		return
	}
	w.Count("check 6: the names of a copy")
	for _, m := range s.names() {
		if !c.given[m] && !w.isApplicant(m, c) && !s.mayName[m] && !s.hasOnlyBorrowed(m) {
			kind := "a copy names a server of the original"
			if !s.dir.isFounder {
				kind = "a server that joined a copy names a server of the original"
			}
			w.Violate(separateCopy, kind, "%v names server %s", s.host, describe(m))
		}
	}
}

// noteForeigners notes whether another cluster's server runs where this server looks for a member.
func (w *raftWorld) noteForeigners(s *server) {
	for _, other := range w.running() {
		if other.dir.cluster != s.dir.cluster && s.hasNamed(other) {
			s.metForeign = s.metForeign || other.dir.cluster != nil && s.dir.cluster != nil
		}
	}
}

// joinCall follows an empty server's call of Join, to learn which addresses the call permits
// (property 6). The plan cannot predict that: Join retries, and meanwhile another cluster may start
// at an address that it asks, or may add the server.
type joinCall struct {
	reaches func(cluster uint64) // reports a cluster that the call may ask to add the server

	// The server's mu guards these.
	contacts map[raft.Member]bool // the member given to Join, and the leaders that replies have named
	routes   map[uint64]string    // the contacts that the transport has now
}

// applicant is a server, as the operator described it to Join, and a cluster that the call reached.
type applicant struct {
	member  raft.Member
	cluster uint64
}

// followJoin calls Join at an empty server. The server may borrow the addresses of its contacts
// during the call. If its transport still has one afterwards, it has named that address like any other.
func (w *raftWorld) followJoin(ctx context.Context, s *server, self, via raft.Member) error {
	call := &joinCall{contacts: map[raft.Member]bool{via: true}, routes: map[uint64]string{}}
	call.reaches = func(cluster uint64) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.applicants[applicant{raft.Member{ID: self.ID, Address: self.Address}, cluster}] = true
	}
	s.mu.Lock()
	s.joining = call
	s.mu.Unlock()
	err := s.node.Join(ctx, self, via)
	s.mu.Lock()
	s.joining = nil
	s.mu.Unlock()
	select {
	case <-s.node.Done(): // a stopped node no longer calls its transport
	default:
		for id, address := range call.routes {
			s.name(raft.Member{ID: id, Address: address})
		}
	}
	return waitIfFailed(err)
}

// isApplicant reports whether a call of Join has offered this ID and address to the cluster.
func (w *raftWorld) isApplicant(m raft.Member, c *cluster) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.applicants[applicant{m, c.id}]
}

// Send implements raft.Transport. During Join it reads the reply to each hello, which names the
// other server's cluster and leader.
func (s *server) Send(to uint64, request []byte, done func([]byte, error)) {
	s.mu.Lock()
	call := s.joining
	s.mu.Unlock()
	if call == nil || !forward.MayBeHello(request) {
		s.AddressedEndpoint.Send(to, request, done)
		return
	}
	s.AddressedEndpoint.Send(to, request, func(reply []byte, err error) {
		if welcome, ok := forward.Decode(reply); ok {
			// A server that belongs to one cluster must not go on with another.
			if own := s.node.Identity().Cluster; own == 0 || own == welcome.Cluster {
				call.reaches(welcome.Cluster)
				s.mu.Lock()
				call.contacts[raft.Member(welcome.Member)] = true
				s.mu.Unlock()
			}
		}
		done(reply, err)
	})
}

// borrow notes a change of the transport's addresses, and reports whether Join accounts for it.
func (s *server) borrow(m raft.Member) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.joining == nil {
		return false
	}
	delete(s.joining.routes, m.ID)
	if m.Address == "" || !s.joining.contacts[m] {
		return false
	}
	s.joining.routes[m.ID] = m.Address
	if _, ok := s.named[m]; !ok {
		s.named[m] = borrowed
	}
	return true
}

// hasOnlyBorrowed reports whether the server has named a member only as a contact during Join.
func (s *server) hasOnlyBorrowed(m raft.Member) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.named[m] == borrowed
}
