package hook

// DiscardedEnd returns the warning about an end of the log that was discarded when a raft.Storage was
// opened, or "" if there is none. Package storage sets it.
var DiscardedEnd = func(storage any) string { return "" }
