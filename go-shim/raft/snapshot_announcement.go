package raft

import (
	"pontoon.dev/go-shim/internal/addrbook"
	"pontoon.dev/go-shim/internal/core"
	"pontoon.dev/go-shim/internal/snapdir"
	"pontoon.dev/go-shim/internal/wire"
)

// With snapshot files, an InstallSnapshot request only announces a file, which the follower then
// downloads. The request begins with the byte wire.Announcement and the sender's address, because
// the receiver may know only earlier members. The core's message follows.

// offerMark precedes the core's message if the sender has no file for the snapshot, because it is a
// DurableFSM's checkpoint. Such an offer succeeds only if the follower is already downloading a
// snapshot that is not older.
const offerMark = 0xfd

// envelope is what precedes the core's message in a request.
type envelope struct {
	isFile, isOffer bool
	address         string
}

func (e envelope) wrap(message []byte) []byte {
	request := wire.Append([]byte{wire.Announcement}, e.address)
	if e.isOffer {
		request = append(request, offerMark)
	}
	return append(request, message...)
}

// openEnvelope splits a request. The envelope is empty unless the request is an announcement.
func openEnvelope(request []byte) (e envelope, message []byte) {
	if len(request) == 0 || request[0] != wire.Announcement {
		return e, request
	}
	r := wire.Reader{B: request[1:]}
	e.isFile, e.address = true, string(r.Bytes())
	if e.isOffer = len(r.B) > 0 && r.B[0] == offerMark; e.isOffer {
		r.B = r.B[1:]
	}
	return e, r.B
}

// announcement is a decoded request for which the follower needs a snapshot.
type announcement struct {
	from      uint64
	address   string        // the sender's
	addresses addrbook.Book // in the snapshot
	snapshot  core.Snapshot
	file      *snapdir.Reference // nil in an offer
}

func decodeAnnouncement(e envelope, message []byte) (*announcement, error) {
	info, err := core.Describe(message)
	if err != nil {
		return nil, err
	}
	a := &announcement{from: info.From, address: e.address, snapshot: core.Snapshot{Index: info.Index, Term: info.LogTerm}}
	if a.snapshot.Data, err = core.SnapshotReference(message); err != nil {
		return nil, err
	}
	if a.snapshot.Members, err = core.SnapshotMembers(message); err != nil {
		return nil, err
	}
	if a.addresses, _, err = unwrap(a.snapshot.Data); err != nil || e.isOffer {
		return a, err
	}
	if a.file = fileOf(a.snapshot.Data); a.file == nil {
		return nil, errForm
	}
	return a, nil
}
