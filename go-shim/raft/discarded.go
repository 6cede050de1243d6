package raft

import (
	"log/slog"

	"pontoon.dev/go-shim/internal/hook"
)

// warnOfDiscardedEnd repeats a warning that storage.Open has given to slog.Default, if the node has
// another logger. It is logged even if New fails, because the next Open finds an intact log.
func (c *Config) warnOfDiscardedEnd(storage Storage) {
	if c.Logger == nil || c.Logger == slog.Default() {
		return
	}
	if warning := hook.DiscardedEnd(storage); warning != "" {
		c.Logger.Warn("storage: "+warning, "id", c.ID)
	}
}
