package wire

// The library's limits. The Go packages check them too, before they copy the caller's bytes.
const (
	// CommandBytesMax is PONTOON_COMMAND_BYTES_MAX.
	CommandBytesMax = 32 << 20
	// SnapshotBytesMax is the limit of pontoon_snapshot.
	SnapshotBytesMax = 3 << 29
)
