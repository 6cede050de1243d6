package lab

import "io"

// ApplyMsg is a message from Raft to the service: a committed command, or a snapshot that replaces
// everything up to SnapshotIndex.
type ApplyMsg struct {
	CommandValid bool
	Command      interface{}
	CommandIndex int
	CommandTerm  int // the term of the command's entry; the labs do not require it

	SnapshotValid bool
	Snapshot      []byte
	SnapshotTerm  int
	SnapshotIndex int
}

// Persister has the methods that every year's persister has. To save, the server uses the first of
// these sets of methods that the persister implements:
//
//	Save(state, snapshot []byte)
//	SaveStateAndSnapshot(state, snapshot []byte), perhaps SaveRaftState(state []byte)
//	SaveSnapshot(snapshot []byte) and SaveRaftState(state []byte)
//
// The persister's snapshot holds only the service's own bytes.
type Persister interface {
	ReadRaftState() []byte
	ReadSnapshot() []byte
	RaftStateSize() int
}

// Encoder is a gob encoder or a wrapper of one.
type Encoder interface {
	Encode(value interface{}) error
}

// Decoder is a gob decoder or a wrapper of one.
type Decoder interface {
	Decode(value interface{}) error
}

// Options connect a server to its lab.
type Options struct {
	// Servers is the size of the cluster. Me is this server's index in it, from 0.
	Servers, Me int
	// Persister is the server's stable storage. Servers must not share one.
	Persister Persister

	// Call makes an RPC: peers[server].Call(method, args, reply). Each call runs on its own
	// goroutine, and may block for any time.
	Call func(server int, method string, args []byte, reply *[]byte) bool

	// Deliver sends m to the service and returns true. It returns false if done is closed before m
	// was delivered:
	//
	//	select {
	//	case applyCh <- m:
	//		return true
	//	case <-done:
	//		return false
	//	}
	//
	// The server makes one call at a time, and none before Make is called or after Kill has
	// returned. It holds no lock, so the service may call any method of Raft.
	Deliver func(m ApplyMsg, done <-chan struct{}) bool

	// Closed, if not nil, is called once after the last Deliver, from the same goroutine. Close
	// applyCh here if the year's lab requires that.
	Closed func()

	// NewEncoder and NewDecoder create the codec for commands other than int, string and []byte.
	// nil means encoding/gob.
	NewEncoder func(io.Writer) Encoder
	NewDecoder func(io.Reader) Decoder

	// OneProcess declares that all servers of the cluster run in this process, and that their
	// persisters do not outlive it. Commands then have a shorter encoding in the log.
	OneProcess bool

	// SnapshotFirst delivers the persister's snapshot after a restart, before anything else.
	// It is for a service that does not read the persister itself.
	SnapshotFirst bool

	// IgnoresSnapshots is set for a service that ignores snapshots on applyCh. It is the place
	// where the service receives from applyCh, such as server.go:52. When the first snapshot is
	// delivered, a warning goes to standard error, in the format of a test's log.
	IgnoresSnapshots string

	// KeepSnapshot also saves a snapshot of up to 64 bytes inside the Raft state. It is for the
	// test harness of early 2021, which loses the persister's snapshot in a crash. Make uses the
	// copy if the persister has no snapshot. If a longer snapshot is lost, Make panics with an
	// explanation.
	KeepSnapshot bool
}
