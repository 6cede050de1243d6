package rig

import "bytes"

// saveTrap crashes a server after one of its saves.
type saveTrap struct {
	server  *Server
	watched any       // the lab's *Persister
	last    persister // a copy from after the last save that counted
	left    int       // saves until the crash
}

// CrashAfterSave makes a server crash right after the nth save from now that changes its persister. If that
// save is in Make, the server crashes when Make returns, and loses its later saves. Only one such crash can
// be planned at a time. The result cancels it.
func (c *Cluster) CrashAfterSave(s *Server, n int) (cancel func()) {
	c.trap.Store(&saveTrap{server: s, watched: s.persister.value.Interface(), last: s.persister.copy(), left: n})
	return func() { c.trap.Store(nil) }
}

// Saved tells the cluster that a method of the lab's Persister has saved something.
func (c *Cluster) Saved(persister any) {
	trap := c.trap.Load()
	if trap == nil || trap.watched != persister {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if trap.left == 0 || trap.server.persister.equals(trap.last) {
		return
	}
	trap.last = trap.server.persister.copy()
	trap.left--
	c.crashIfDue(trap.server)
}

// crashIfDue carries out the crash that CrashAfterSave has planned.
func (c *Cluster) crashIfDue(s *Server) {
	trap := c.trap.Load()
	if trap == nil || trap.server != s {
		return
	}
	if trap.left == 0 && s.Up() {
		c.Crash(s)
		s.persister = trap.last
		c.trap.Store(nil)
		c.wake()
	}
}

func (p persister) equals(other persister) bool {
	return bytes.Equal(p.state(), other.state()) && bytes.Equal(p.snapshot(), other.snapshot())
}
