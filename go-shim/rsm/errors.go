package rsm

import "errors"

// Errors of SubmitOnce, for errors.Is. It can also return the errors of raft.Node.Propose.
var (
	// ErrNoSession: the session does not exist, because it was ended or was evicted by newer
	// sessions. This attempt was not executed. It is unknown whether an earlier attempt was.
	ErrNoSession = errors.New("rsm: no such session")
	// ErrOutdated: the session has already executed a command with a higher serial number. This
	// attempt was not executed; an earlier one may have been.
	ErrOutdated = errors.New("rsm: the session is past this command")
)

// Errors of Start, New, Apply and Restore, for errors.Is.
var (
	// ErrConfig: the Config is invalid.
	ErrConfig = errors.New("rsm: bad configuration")
	// ErrCommand: a log entry is not a command of this package.
	ErrCommand = errors.New("rsm: not a command")
	// ErrSnapshot: a snapshot is corrupt, or the machine rejected it.
	ErrSnapshot = errors.New("rsm: bad snapshot")
	// ErrVersion: a snapshot was written by a later version.
	ErrVersion = errors.New("rsm: snapshot was written by a later version")
)
