package storage

import (
	"fmt"
	"sync"

	"pontoon.dev/go-shim/internal/storageinfo"
)

// groupUsers is shared by all Groups with one number.
type groupUsers struct {
	// lock lets raft.New reject a second node. A wrapper can hide it, so each Save also checks the version.
	lock storageinfo.Lock

	mu      sync.Mutex // held while the group is loaded or saved
	version uint64     // counts the saves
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
	return g.users.mu.Unlock
}

// saveExclusively calls save, unless that would overwrite a change of which this Group does not know.
func (g *Group) saveExclusively(save func() error) error {
	g.users.mu.Lock()
	defer g.users.mu.Unlock()
	if g.seen.isKnown && g.seen.version != g.users.version {
		return fmt.Errorf("%w: group %d was changed through another Group: give each node its own number", ErrInUse, g.group)
	}
	g.users.version++
	g.seen = seenVersion{g.users.version, true}
	return save()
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
