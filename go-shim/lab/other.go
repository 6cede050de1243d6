package lab

// What another Raft behind the labs' interface needs as much as Pontoon's does.
// The comparisons with other Rafts use it, so that all of them pay the same for
// commands and for saving.

// Commands encodes a service's commands as bytes for the Raft log, and decodes them into values of
// their original type. Its methods may be called from any goroutine.
type Commands struct{ codec codec }

// NewCommands returns a Commands that encodes in the same way as a server that [Make] starts with
// the options o.
func NewCommands(o Options) Commands { return Commands{newCodec(o)} }

// Encode returns the encoding of a command, which is never empty. It returns the encoder's error if
// a type is not registered or cannot be encoded.
func (c Commands) Encode(command interface{}) ([]byte, error) { return c.codec.encode(command) }

// Decode is Encode's inverse. The value shares no memory with b.
func (c Commands) Decode(b []byte) (interface{}, error) { return c.codec.decode(b) }

// NewSaver returns a function that saves the Raft state and the snapshot to o.Persister, in the
// same way as a server that [Make] starts. NewSaver fails if the persister has no supported method
// for saving.
//
// The function's last argument must be true if the snapshot differs from the one in the previous
// call. The function copies both slices unless o.PersisterCopies is set.
func NewSaver(o Options) (func(state, snapshot []byte, changed bool), error) {
	return saveWith(o.Persister, o.PersisterCopies)
}
