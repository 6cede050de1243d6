package transporterr

// ListenerError is set by package transport. If a raft.Transport is or embeds a *transport.Group whose listener
// has ended, it returns the fault. It does not block.
var ListenerError = func(transport any) error { return nil }
