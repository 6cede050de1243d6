// Package transporterr has the errors that package transport returns and package raft recognises.
// Neither package imports the other.
package transporterr

import "errors"

// ErrNoAddress is the cause of a failed request to a server whose address the transport was not given.
var ErrNoAddress = errors.New("it has no address")
