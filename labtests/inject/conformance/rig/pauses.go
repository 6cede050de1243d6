package rig

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A LockSite is a call of Lock in the Raft together with its callers, as in "raft.go:80 < raft.go:212".
type LockSite string

// Pause holds back some goroutines of one server, as a busy machine may. A cluster has one at a time.
type Pause struct {
	// Sites lists where the server has taken a lock since the pause began.
	Sites []LockSite
	// Held counts the goroutines that have been held.
	Held int
	// Changed is the method of an RPC whose arguments changed while its call was held, or "".
	Changed string

	of     *incarnation
	site   LockSite
	nth    int  // if not 0, site becomes the nth of Sites
	single bool // it holds only the first goroutine
	calls  bool
	sends  bool
	resume chan struct{}
	names  map[callStack]LockSite
}

type callStack [12]uintptr

// WatchLocks returns a pause that holds no goroutine, and only collects its Sites.
func (c *Cluster) WatchLocks(s *Server) *Pause { return c.beginPause(s, &Pause{}) }

// PauseAtLock holds each goroutine of a server that is about to take a lock at a site.
func (c *Cluster) PauseAtLock(s *Server, site LockSite) *Pause {
	return c.beginPause(s, &Pause{site: site})
}

// PauseAtNthSite is [Cluster.PauseAtLock] for the nth different site that the server reaches from now on. If single
// is true, it holds only the first goroutine there, so that others can overtake it.
func (c *Cluster) PauseAtNthSite(s *Server, nth int, single bool) *Pause {
	return c.beginPause(s, &Pause{nth: nth, single: single})
}

// PauseAtCall holds each goroutine of a server that sends an RPC, before Call has encoded the arguments.
func (c *Cluster) PauseAtCall(s *Server) *Pause { return c.beginPause(s, &Pause{calls: true}) }

// PauseAtSend holds the next goroutine of a server that is about to send on applyCh. Others can overtake it.
func (c *Cluster) PauseAtSend(s *Server) *Pause { return c.beginPause(s, &Pause{sends: true}) }

func (c *Cluster) beginPause(s *Server, p *Pause) *Pause {
	p.of = s.current
	p.resume = make(chan struct{})
	p.names = map[callStack]LockSite{}
	c.pause.Store(p)
	return p
}

// End lets the held goroutines continue.
func (p *Pause) End() {
	p.of.c.pause.Store(nil)
	p.of.resumed = time.Now()
	close(p.resume)
}

func (p *Pause) hold() {
	p.Held++
	p.of.c.wake()
	p.of.c.unlocked(func() { <-p.resume })
}

// isPaused reports whether the scenario holds the server's service or some of its goroutines.
func (in *incarnation) isPaused() bool {
	if p := in.c.pause.Load(); p != nil && p.of == in && p.Held > 0 {
		return true
	}
	return in.resume != nil
}

// Locking tells the cluster that the calling goroutine is about to take a lock of a Raft, which is a pointer.
func (c *Cluster) Locking(raft any) {
	p := c.pause.Load()
	if p == nil || p.sends || p.of.raft == nil || raft != p.of.raft.value {
		return
	}
	var stack callStack
	const ownFrames = 3 // Callers, this method and package entry
	depth := runtime.Callers(ownFrames, stack[:])
	c.mu.Lock()
	defer c.mu.Unlock()
	site, known := p.names[stack]
	if !known {
		site = siteOf(stack[:depth])
		p.names[stack] = site
	}
	if site == "" {
		return
	}
	if !slices.Contains(p.Sites, site) {
		p.Sites = append(p.Sites, site)
		if len(p.Sites) == p.nth {
			p.site = site
		}
	}
	if site == p.site && (p.Held == 0 || !p.single) {
		p.hold()
	}
}

// Sending tells the cluster that the calling goroutine is about to send an ApplyMsg on a channel.
func (c *Cluster) Sending(channel any) {
	p := c.pause.Load()
	if p == nil || !p.sends || reflect.ValueOf(channel).Pointer() != p.of.applyCh {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Held == 0 {
		p.hold()
	}
}

// siteOf returns "" for the cluster's own calls of GetState, without which it could not follow the server.
func siteOf(stack []uintptr) LockSite {
	const mostFrames = 3
	var places []string
	var raftDir, callee string
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.Contains(frame.Function, "rig.(*incarnation).monitor") {
			return ""
		}
		if raftDir == "" {
			raftDir = path.Dir(frame.File)
		}
		if path.Dir(frame.File) == raftDir && !isWrapped(callee) {
			places = append(places, fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line))
		}
		callee = frame.Function
	}
	return LockSite(strings.Join(places[:min(len(places), mostFrames)], " < "))
}

// isWrapped reports whether labrun has renamed a method, so that its caller is labrun's wrapper.
func isWrapped(function string) bool {
	return strings.HasPrefix(path.Ext(function), ".pontoonOwn")
}

// beforeEncoding holds a call if its sender is paused there, and notes whether its arguments change meanwhile.
func (c *Cluster) beforeEncoding(sender *incarnation, method string, args any) {
	p := c.pause.Load()
	if p == nil || p.of != sender || !p.calls {
		return
	}
	before, _, _ := c.codec.clone(args) // exchange reports an error
	p.hold()
	after, _, _ := c.codec.clone(args)
	if !reflect.DeepEqual(before, after) {
		p.Changed = method
	}
}
