// Package sendorder lets a storage of this module choose when a leader sends new entries. Package lab
// chooses in Make, and package raft's writer follows. Services have no need for the choice, so it is
// not a field of raft.Config.
package sendorder

// Order is the order in which a leader saves new entries and sends them to its followers.
type Order int

const (
	// SendThenSave lets the followers write while the leader does (Raft thesis, §10.2.1). It is the default.
	SendThenSave Order = iota
	// SaveThenSend sends nothing that the leader's storage does not already hold.
	SaveThenSend
)

// Of returns the order that a raft.Storage asks for.
func Of(storage any) Order {
	if s, ok := storage.(interface{ SendOrder() Order }); ok {
		return s.SendOrder()
	}
	return SendThenSave
}
