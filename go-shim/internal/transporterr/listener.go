package transporterr

import "errors"

// ErrListenerEnded is a part of the fault that ListenerError returns.
var ErrListenerEnded = errors.New("transport: the listener has ended, so no server can connect to this one")

// ListenerError returns the fault of a raft.Transport that is or embeds a *transport.Group whose listener
// has ended, or else nil. It does not block.
func ListenerError(transport any) error {
	if group, ok := transport.(interface{ ListenerError() error }); ok {
		return group.ListenerError()
	}
	return nil
}
