package lab

import (
	"errors"
	"fmt"
	"io"

	"pontoon.dev/go-shim/lab/internal/command"
)

// ApplyMsg is a message from Raft to the service: a committed command, or a snapshot that replaces
// everything up to SnapshotIndex.
type ApplyMsg struct {
	CommandValid bool
	Command      any
	CommandIndex int
	CommandTerm  int // the term of the command's log entry; an addition to the labs' ApplyMsg

	SnapshotValid bool
	Snapshot      []byte
	SnapshotTerm  int
	SnapshotIndex int
}

// Persister is a server's stable storage, which the lab provides. The interface has only the
// methods that are the same in every year's lab. The methods for saving differ, so the server uses
// the first of these sets that the persister implements:
//
//	Save(state, snapshot []byte)
//	SaveStateAndSnapshot(state, snapshot []byte), optionally with SaveRaftState(state []byte)
//	SaveSnapshot(snapshot []byte) and SaveRaftState(state []byte)
//
// The persister's snapshot holds exactly the bytes that the service passed to Raft.Snapshot.
type Persister interface {
	ReadRaftState() []byte
	ReadSnapshot() []byte
	RaftStateSize() int
}

// Encoder is a gob encoder or a wrapper of one.
type Encoder interface {
	Encode(value any) error
}

// Decoder is a gob decoder or a wrapper of one.
type Decoder interface {
	Decode(value any) error
}

// Options holds the arguments of [Make], which connect a server to the lab's network, persister and
// applyCh.
type Options struct {
	// Servers is the size of the cluster. Me is this server's index in it, from 0.
	Servers, Me int
	// Persister is the server's stable storage. Servers must not share one.
	Persister Persister

	// Call sends an RPC to another server and reports whether a reply arrived. In a lab it is
	// peers[server].Call(method, args, reply). Each call runs on its own goroutine, and may block
	// for any time.
	Call func(server int, method string, args []byte, reply *[]byte) bool

	// Deliver sends m to the service on applyCh and returns true. It must give up and return false
	// if done is closed first. A typical implementation is:
	//
	//	select {
	//	case applyCh <- m:
	//		return true
	//	case <-done:
	//		return false
	//	}
	//
	// The server makes one call of Deliver at a time, and none after Kill has returned. It holds no
	// lock during the call, so the service may call any method of Raft.
	Deliver func(m ApplyMsg, done <-chan struct{}) bool

	// Closed is an optional callback for the end of deliveries. The server calls it once after its
	// last call of Deliver, from the same goroutine. Close applyCh here if the lab requires that.
	Closed func()

	// NewEncoder and NewDecoder create the encoder and the decoder for commands whose type is not
	// int, string or []byte. If they are nil, encoding/gob is used.
	NewEncoder func(io.Writer) Encoder
	NewDecoder func(io.Reader) Decoder

	// OneProcess, if true, promises that all servers of the cluster run in this process, and that
	// their persisted state is never read by another process. Log entries are then shorter, because
	// the descriptions of the commands' Go types can stay in memory instead of in each entry.
	OneProcess bool

	// SnapshotFirst, if true, makes a restarted server deliver the persister's snapshot on applyCh
	// before anything else. Set it if the service does not read that snapshot from the persister
	// itself.
	SnapshotFirst bool

	// IgnoresSnapshots turns on a warning. Set it if you know that the service ignores the snapshots
	// that it receives on applyCh. The value is the source position of the service's receive
	// operation, such as "server.go:52". The first time that a snapshot is delivered, a warning with
	// this position is printed to standard error.
	IgnoresSnapshots string

	// NeverReadsSnapshot turns on a warning in the same way, for a service that does not read the
	// persister's snapshot. It is printed the first time that a server starts from a snapshot.
	NeverReadsSnapshot string

	// KeepSnapshot works around the lab's test harness of early 2021, which loses the persister's
	// snapshot when a server crashes. If it is true, the server also saves the snapshot inside its
	// Raft state, from which Make recovers it. This works only for snapshots of up to 64 bytes; if a
	// larger one was lost, Make panics with an explanation.
	KeepSnapshot bool

	// PersisterCopies, if true, promises that the persister's methods for saving neither change the
	// slices that they are given nor use them after returning. The course's persisters qualify since
	// 2021. The server then passes them its own memory, which avoids one copy of the state in each
	// save. With a persister that keeps the slices, this corrupts the state or crashes the process.
	PersisterCopies bool
}

func (o *Options) validate() error {
	switch {
	case o.Persister == nil:
		return errors.New("Options.Persister is nil")
	case o.Call == nil || o.Deliver == nil:
		return errors.New("Options.Call or Options.Deliver is nil")
	case o.Me < 0 || o.Me >= o.Servers:
		return fmt.Errorf("Options.Me is %d, it must be from 0 to Servers-1 (%d)", o.Me, o.Servers-1)
	}
	return nil
}

// newCodec returns a codec that uses the lab's encoder and decoder.
func newCodec(o Options) *command.Codec {
	options := command.Options{OneProcess: o.OneProcess}
	if o.NewEncoder != nil {
		options.NewEncoder = func(w io.Writer) command.Encoder { return o.NewEncoder(w) }
	}
	if o.NewDecoder != nil {
		options.NewDecoder = func(r io.Reader) command.Decoder { return o.NewDecoder(r) }
	}
	return command.NewCodec(options)
}
