//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

// Status says why a call failed. Statuses are errors, comparable with
// errors.Is also when they come with a detailed text.
type Status int32

// The statuses of the C ABI, explained in pontoon.h.
const (
	ErrNull            Status = C.PONTOON_ERR_NULL
	ErrBadHandle       Status = C.PONTOON_ERR_BAD_HANDLE
	ErrKilled          Status = C.PONTOON_ERR_KILLED
	ErrReentry         Status = C.PONTOON_ERR_REENTRY
	ErrPanic           Status = C.PONTOON_ERR_PANIC
	ErrConfig          Status = C.PONTOON_ERR_CONFIG
	ErrDecode          Status = C.PONTOON_ERR_DECODE
	ErrVersion         Status = C.PONTOON_ERR_VERSION
	ErrTooLarge        Status = C.PONTOON_ERR_TOO_LARGE
	ErrNotLeader       Status = C.PONTOON_ERR_NOT_LEADER
	ErrUnknownPeer     Status = C.PONTOON_ERR_UNKNOWN_PEER
	ErrOutOfRange      Status = C.PONTOON_ERR_OUT_OF_RANGE
	ErrNoWork          Status = C.PONTOON_ERR_NO_WORK
	ErrWorkOutstanding Status = C.PONTOON_ERR_WORK_OUTSTANDING
	ErrStorage         Status = C.PONTOON_ERR_STORAGE
	ErrStructSize      Status = C.PONTOON_ERR_STRUCT_SIZE
	ErrBusy            Status = C.PONTOON_ERR_BUSY
	ErrMembers         Status = C.PONTOON_ERR_MEMBERS
	ErrSnapshot        Status = C.PONTOON_ERR_SNAPSHOT
	ErrTruncated       Status = C.PONTOON_ERR_TRUNCATED
)

// Error calls pontoon_status_text for the status's general message.
func (s Status) Error() string {
	return C.GoString(C.pontoon_status_text(C.int32_t(s)))
}

// Error is a status with the library's message about one failure.
type Error struct {
	Status Status
	Text   string
}

// Error returns the message.
func (e *Error) Error() string { return e.Text }

// Unwrap returns the status, for errors.Is.
func (e *Error) Unwrap() error { return e.Status }

// errorOf returns nil or the bare status, for a function that provides no message.
func errorOf(status C.PontoonStatus) error {
	if status == C.PONTOON_OK {
		return nil
	}
	return Status(status)
}

// errorOf returns nil or the error of a call on n. A status that is part of normal operation stays
// bare, so that callers can compare it with ==. The others get the message of pontoon_last_error.
func (n *Node) errorOf(status C.PontoonStatus) error {
	switch Status(status) {
	case C.PONTOON_OK, ErrNoWork, ErrNotLeader, ErrOutOfRange, ErrKilled, ErrBadHandle, ErrSnapshot:
		return errorOf(status)
	}
	message, _ := withBuffer(512, func(buffer []byte, needed *C.size_t) C.PontoonStatus {
		return C.pontoon_last_error(n.handle, chars(buffer), size(buffer), needed)
	})
	if text := textOf(message); text != "" {
		return &Error{Status: Status(status), Text: text}
	}
	return Status(status)
}

// errorText is the buffer for the arguments error and error_len, which functions without a node have.
type errorText []byte

func newErrorText() errorText { return make(errorText, 1024) }

// errorOf returns nil or the error of the call that was given text.
func (text errorText) errorOf(status C.PontoonStatus) error {
	if status == C.PONTOON_OK {
		return nil
	}
	return &Error{Status: Status(status), Text: textOf(text)}
}
