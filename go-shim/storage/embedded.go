package storage

import (
	"pontoon.dev/go-shim/internal/descriptors"
	"pontoon.dev/go-shim/internal/hook"
)

// self is a method, so that a user's type that embeds a Group has it too.
func (g *Group) self() *Group { return g }

// embeddedGroup returns the Group that a storage is or embeds, or nil. An embedded one may be nil too.
func embeddedGroup(storage any) *Group {
	if embedder, ok := storage.(interface{ self() *Group }); ok {
		return embedder.self()
	}
	return nil
}

func init() {
	hook.DiscardedEnd = func(storage any) string {
		if group := embeddedGroup(storage); group != nil {
			return group.disk.store.DiscardedEnd()
		}
		return ""
	}
	descriptors.Give = func(storage any, waiter *descriptors.Waiter) {
		if group := embeddedGroup(storage); group != nil {
			group.waiter.Store(waiter)
		}
	}
}
