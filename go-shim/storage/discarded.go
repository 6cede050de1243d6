package storage

import "pontoon.dev/go-shim/internal/hook"

// discardedEnd is a method, so that a type that embeds a Group has it too.
func (g *Group) discardedEnd() string { return g.disk.store.DiscardedEnd() }

func init() {
	hook.DiscardedEnd = func(storage any) string {
		if group, ok := storage.(interface{ discardedEnd() string }); ok {
			return group.discardedEnd()
		}
		return ""
	}
}
