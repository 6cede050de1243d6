package storage

import (
	"fmt"
	"sync"

	"pontoon.dev/go-shim/internal/storageinfo"
	"pontoon.dev/go-shim/raft"
)

// groupUsers is shared by all Groups with one number.
type groupUsers struct {
	// lock lets raft.New reject a second node. A wrapper can hide it, so each Save also checks version and latest.
	lock storageinfo.Lock

	mu      sync.Mutex // held while the group is loaded or saved
	version uint64     // counts the saves
	latest  latestSave
}

// latestSave is the latest save of a Writer that had more than a commit index.
//
// It takes the place of the library's fingerprint of the log. A wrapper may encode the entries and their kinds, and
// the library would then take the log of a correct node for another.
type latestSave struct {
	writer *storageinfo.Writer
	vote   vote
	saved  storageinfo.Moment
	loaded storageinfo.Moment // the first load after the save, or 0
}

type vote struct {
	term, votedFor uint64
	isCast         bool
}

func (s *latestSave) note(writer *storageinfo.Writer, c *raft.Change) {
	changed := vote{c.Term, c.VotedFor, c.HasVote}
	if c.EntriesFrom > 0 || c.Snapshot.Index > 0 || changed != s.vote {
		*s = latestSave{writer: writer, vote: changed, saved: storageinfo.Now()}
	}
}

// isKnownTo reports whether a Writer has made or loaded the save.
func (s *latestSave) isKnownTo(writer *storageinfo.Writer) bool {
	if s.writer == writer || s.saved < writer.LoadBegan {
		return true
	}
	return s.loaded != 0 && s.loaded < writer.LoadEnded // its load has waited for the save
}

// seenVersion is the version of its group that a Group has last loaded or saved.
type seenVersion struct {
	version uint64
	isKnown bool
}

func (d *Disk) usersOf(group uint64) *groupUsers {
	users, _ := d.users.LoadOrStore(group, &groupUsers{})
	return users.(*groupUsers)
}

// beginLoad notes the version that the caller loads. It returns the function that ends the load.
func (g *Group) beginLoad() (end func()) {
	g.users.mu.Lock()
	g.seen = seenVersion{g.users.version, true}
	if latest := &g.users.latest; latest.loaded == 0 {
		latest.loaded = storageinfo.Now()
	}
	return g.users.mu.Unlock
}

// saveExclusively saves a change, unless that would overwrite one of which its Writer or this Group does not know.
func (g *Group) saveExclusively(c *raft.Change) error {
	g.users.mu.Lock()
	defer g.users.mu.Unlock()
	writer := storageinfo.WriterOf(c)
	if writer != nil && !g.users.latest.isKnownTo(writer) {
		return fmt.Errorf("%w: another node has changed group %d: give each node its own number", ErrInUse, g.group)
	}
	if !g.isNews(c) && g.disk.hasWorked() {
		return nil // an idle leader asks whether the disk works, and it does
	}
	if g.seen.isKnown && g.seen.version != g.users.version {
		return fmt.Errorf("%w: group %d was changed through another Group: give each node its own number", ErrInUse, g.group)
	}
	g.users.version++
	g.seen = seenVersion{g.users.version, true}
	if err := g.write(c); err != nil {
		return err
	}
	if writer != nil {
		g.users.latest.note(writer, c)
	}
	return nil
}

// Drop deletes everything that was saved through Disk.Group with this group number. It returns ErrInUse
// while a node runs on the group.
func (d *Disk) Drop(group uint64) error {
	users := d.usersOf(group)
	if !users.lock.Acquire() {
		return fmt.Errorf("%w: a node runs on group %d: stop it before you drop the group", ErrInUse, group)
	}
	defer users.lock.Release()
	return d.store.Drop(group)
}
