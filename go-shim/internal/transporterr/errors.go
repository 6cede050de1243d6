// Package transporterr has the errors that package transport returns and Pontoon's other packages recognize.
// Package transport imports package raft, so raft cannot get them from there.
package transporterr

import "errors"

// ErrNoAddress is the cause of a failed request to a server whose address the transport was not given.
var ErrNoAddress = errors.New("it has no address")

// ErrOtherProtocol is part of a transport's error for a port at which another kind of server replies.
var ErrOtherProtocol = errors.New("it speaks another protocol")

// ErrUpgrade is part of a transport's error for a server whose release cannot work with this one. It gives the remedy.
var ErrUpgrade = errors.New("stop all servers, upgrade them to the same release, and then start them again")
