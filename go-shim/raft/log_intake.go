package raft

import "pontoon.dev/go-shim/internal/core"

// intake is what a server does with another server's request.
type intake int

const (
	takeRequest intake = iota
	rejectLogLost
	rejectLogFull
)

// requestKind classifies a request by what it would do to the log.
type requestKind int

const (
	otherRequest   requestKind = iota // a heartbeat, a vote or a read
	probeRequest                      // a PreVote, which also asks whether a membership change can count on this server
	entriesRequest                    // entries of the term with which the log ends, or of an earlier one
	newTermRequest                    // entries of a later term
	snapshotRequest
)

// intakeState is what decideIntake needs to know about the server.
type intakeState struct {
	isLogLost      bool // the log files have vanished
	isLogFull      bool
	awaitsOwnEntry bool // a Propose waits here, and the disk has room
}

// decideIntake decides whether the log takes a request.
func decideIntake(kind requestKind, server intakeState) intake {
	switch {
	case kind == otherRequest:
		return takeRequest
	case server.isLogLost:
		return rejectLogLost
	case kind != entriesRequest:
		return takeRequest // a snapshot shortens the log, and a new leader needs its first entry to serve reads
	case server.isLogFull && !server.awaitsOwnEntry:
		return rejectLogFull
	default:
		return takeRequest
	}
}

// checkIntake returns why this server must reject a request, or nil.
func (r *replica) checkIntake(message []byte) error {
	reason := r.logError()
	if reason == nil {
		return nil // this spares the usual request a second decoding
	}
	server := intakeState{
		isLogLost:      r.disk.lost != nil,
		isLogFull:      true,
		awaitsOwnEntry: !r.disk.isShort && r.proposals.calls.Len()+r.forwarding.calls.Len() > 0,
	}
	if decideIntake(classifyRequest(message, r.state.LastTerm), server) == takeRequest {
		return nil
	}
	return reason
}

// classifyRequest returns the kind of a request to a log that ends with an entry of lastTerm.
func classifyRequest(message []byte, lastTerm uint64) requestKind {
	info, err := core.Describe(message)
	switch {
	case err != nil || info.IsReply:
		return otherRequest // the core reports what is wrong with it
	case core.MessageKind(info.Kind) == core.InstallSnapshot:
		return snapshotRequest
	case core.MessageKind(info.Kind) == core.PreVote:
		return probeRequest
	case info.Entries == 0:
		return otherRequest
	case info.EntriesTerm > lastTerm:
		return newTermRequest
	default:
		return entriesRequest
	}
}
