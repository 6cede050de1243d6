package main

import (
	"bytes"
	"crypto/rand"
	"errors"
	"math"
	"slices"
	"strconv"
)

// In an entry, ONCE executes its command for any name that the state machine does not have. So the leader appends a
// client's ONCE only where the name is certain to be there. README.md has the argument.

// sessionPrefix tells the names from SESSION from the ones that clients have chosen in stored data.
const sessionPrefix = "session:"

// openingNumber is below every number of a client.
var openingNumber = strconv.AppendInt(nil, math.MinInt64, 10)

// noSessionError rejects the command at this position of a group, and with it the whole group.
type noSessionError struct{ position int }

func (noSessionError) Error() string {
	return "NOSESSION the first argument of ONCE is not a name from SESSION, or the server has forgotten it: " +
		"this attempt was not executed, but an earlier one may have been; get a new name from SESSION"
}

func isOnce(args [][]byte) bool { return lookup(args[0]).name == "once" }

// opening returns the command that adds a name to the state machine. Its inner command changes nothing, and leaves
// the error for an invalid number as the remembered reply.
func opening(name []byte) [][]byte {
	return [][]byte{[]byte("once"), name, openingNumber, []byte("incrby"), nil, nil}
}

func isOpening(args [][]byte) bool { return isOnce(args) && bytes.Equal(args[2], openingNumber) }

// openSessions executes SESSION count times. The names are random, so that none is issued again after a restore.
func (s *server) openSessions(count int) (names []reply, err error) {
	var group [][][]byte
	for range count {
		name := []byte(sessionPrefix + rand.Text())
		names, group = append(names, bulk(name)), append(group, opening(name))
	}
	if err := s.checkWritable(); err != nil {
		return nil, err
	}
	s.awaitReservation(nil)
	_, err = s.openings.execute(group)
	return names, err
}

// hasSession reports whether a ONCE may enter the log next.
func (d *database) hasSession(once [][]byte) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return bytes.HasPrefix(once[1], []byte(sessionPrefix)) && d.once.Contains(string(once[1]))
}

// firstWithoutSession returns the position of the first ONCE that must be rejected, or -1.
func (d *database) firstWithoutSession(group [][][]byte) int {
	return slices.IndexFunc(group, func(args [][]byte) bool { return isOnce(args) && !d.hasSession(args) })
}

func (d *database) lacksSession(group [][][]byte) bool { return d.firstWithoutSession(group) >= 0 }

// checkSessions returns a noSessionError if the group has a ONCE with an unknown name.
func (s *server) checkSessions(group [][][]byte) error {
	if !s.db.lacksSession(group) {
		return nil
	}
	if _, err := s.execute(barrier); err != nil { // this server may not have applied the SESSION yet
		return err
	}
	if position := s.db.firstWithoutSession(group); position >= 0 {
		return noSessionError{position}
	}
	return nil
}

// writeWithSessions is the round of s.writes. It fails with errWatchFailed if a name was forgotten since its check.
func (s *server) writeWithSessions(group [][][]byte) ([]reply, error) {
	if !slices.ContainsFunc(group, isOnce) {
		return s.write(group)
	}
	ctx, cancel := s.progress.untilStalled()
	defer cancel()
	return s.executeQueued(ctx, group, &watch{})
}

// executeUntilNoSession returns the replies up to the first ONCE with an unknown name, or the reply to that.
func (c *connection) executeUntilNoSession(group [][][]byte) ([]reply, error) {
	replies, err := c.executeWithinLimit(group)
	var unknown noSessionError
	switch {
	case !errors.As(err, &unknown):
		return replies, err
	case unknown.position > 0:
		return c.executeUntilNoSession(group[:unknown.position])
	default:
		return []reply{failure("%v", unknown)}, nil
	}
}
