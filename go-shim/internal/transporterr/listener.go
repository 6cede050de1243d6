package transporterr

import "errors"

// ErrListenerEnded is a part of the fault that ListenerError returns.
var ErrListenerEnded = errors.New("transport: the listener has ended, so no server can connect to this one")

// ListenerError is set by package transport. If a raft.Transport is or embeds a *transport.Group whose listener
// has ended, it returns the fault. It does not block.
var ListenerError = func(transport any) error { return nil }
