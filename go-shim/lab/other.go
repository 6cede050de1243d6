package lab

// What another Raft behind the labs' interface needs as much as Pontoon's does.
// The comparisons with other Rafts use it, so that all of them pay the same for
// commands and for saving.

// Commands turns commands into bytes and back into values of the same type.
// Its methods may be called from any goroutine.
type Commands struct{ codec codec }

// NewCommands returns the encoding that Make uses with the same options.
func NewCommands(o Options) Commands { return Commands{newCodec(o)} }

// Encode returns the encoding of a command, which is never empty. It returns the encoder's error if
// a type is not registered or cannot be encoded.
func (c Commands) Encode(command interface{}) ([]byte, error) { return c.codec.encode(command) }

// Decode is Encode's inverse. The value shares no memory with b.
func (c Commands) Decode(b []byte) (interface{}, error) { return c.codec.decode(b) }

// NewSaver returns the function with which Make writes to the persister in o. The function takes
// the state, the snapshot, and whether the snapshot has changed since the last call. It copies the
// slices if necessary. The error names the methods that the persister lacks.
func NewSaver(o Options) (func(state, snapshot []byte, changed bool), error) {
	return saveWith(o.Persister)
}
