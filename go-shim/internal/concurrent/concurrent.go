// Package concurrent marks the transports whose destination handles each request without waiting for an earlier one.
// Any other transport may have a queue per sender, as raft.Transport allows.
package concurrent

// Mark is embedded in such a transport.
type Mark struct{}

// HandlesConcurrently takes a Mark, so that no other module can declare it.
func (Mark) HandlesConcurrently(Mark) {}

// Is reports whether transport embeds a Mark.
func Is(transport any) bool {
	_, ok := transport.(interface{ HandlesConcurrently(Mark) })
	return ok
}
