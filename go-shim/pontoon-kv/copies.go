package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"pontoon.dev/go-shim/internal/descriptors"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/raft"
)

const (
	// copyMark is the line of the move file that says that the original has been seen running.
	copyMark    = "copy"
	copyWarning = "pontoon-kv: this directory is a copy, so the server contacts only the members in -bootstrap: list the others, or recover the copy"
	// unblockInterval is the time between two checks for an original. A blocked member must run for that
	// long, so that an original whose servers are starting together is not taken for a moved cluster.
	unblockInterval = 2 * time.Second
)

// unblockMembers tells a moved cluster from a copy. After a move, the members that -bootstrap lacks
// still run and the moved servers have left their old addresses, so this server contacts those members.
// In a copy they belong to the original.
func (s *server) unblockMembers(o *options, plan move) {
	var running []raft.Member
	for blocked := plan.blocked; len(blocked) > 0 && s.node.Err() == nil; time.Sleep(unblockInterval) {
		mayBeCopy := false
		for _, old := range plan.vacated {
			stillRuns, runsTwice := s.findOriginal(o, old)
			if runsTwice {
				o.markCopy(descriptors.NewWaiter(s.node.Done()))
				slog.Warn(copyWarning, "original", old.Address)
				return
			}
			mayBeCopy = mayBeCopy || stillRuns
		}
		blocked = slices.DeleteFunc(blocked, func(m raft.Member) bool {
			if s.link.current(m.ID, m.Address) != "" { // a leader has contacted this server, or the member has changed
				return true
			} else if mayBeCopy || !slices.Contains(running, m) {
				return false
			}
			slog.Info("pontoon-kv: contacting a member at its stored address, because no original of this cluster runs", "server", m.ID)
			s.link.moved.Store(m, m.Address)
			s.link.SetAddress(m.ID, m.Address)
			return true
		})
		running = slices.DeleteFunc(slices.Clone(blocked), func(m raft.Member) bool { return mayBeCopy || !isListening(address.Servers(m.Address)) })
	}
}

// findOriginal reports whether a member still runs at its old address, and whether another process
// runs at its new one too.
func (s *server) findOriginal(o *options, old raft.Member) (stillRuns, runsTwice bool) {
	if listed, _ := findMember(o.members, old.ID); old.ID != o.id {
		stillRuns = s.checkNotRunning(old, address.Clients(listed.Address)) != nil
		return stillRuns, stillRuns && s.mayRunAt(address.Clients(listed.Address))
	}
	at := address.Clients(old.Address)
	found, probeErr := s.probe(at, s.access.tls)
	if !s.mayBeMember(old.ID, found, probeErr) {
		return false, false
	}
	info, err := callUnrecognized(at, s.access, probeTimeout, "INFO")
	if probeErr != nil && isPasswordError(err) { // the original behind a proxy, or a Redis, which has no port for servers
		servers := address.Servers(old.Address)
		return servers != address.Servers(o.address) && isListening(servers), false
	}
	hasOtherPassword := probeErr == nil && isRejection(err)
	stillRuns = hasOtherPassword || strings.Contains(info, fmt.Sprintf("pontoon_id:%d\r", old.ID)) && !strings.Contains(info, runID)
	return stillRuns, stillRuns
}

// mayBeMember reports whether the result of probe may come from server id. An unrecognized program may be its proxy.
func (s *server) mayBeMember(id uint64, found probed, err error) bool {
	return errors.Is(err, errOtherProgram) || (err == nil && found.is(id, s.node.Identity().Cluster) == nil)
}

func isPasswordError(err error) bool {
	return strings.HasPrefix(rejectionIn(err), "NOAUTH") || strings.HasPrefix(rejectionIn(err), "WRONGPASS")
}

// mayRunAt reports whether a server listens at a client address. One that is starting does not reply yet.
func (s *server) mayRunAt(at string) bool {
	_, err := s.probe(at, s.access.tls)
	return !isDialError(err) && !errors.Is(err, errOtherProgram)
}

func isListening(at string) bool {
	conn, err := net.DialTimeout("tcp", at, probeTimeout)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// markCopy keeps the members blocked after a restart, when the original may be down.
func (o *options) markCopy(waiter *descriptors.Waiter) {
	err := waiter.Retry(context.Background(), func() error {
		lines, err := os.ReadFile(o.moveFile())
		if err != nil {
			return err
		}
		return o.writeMoveFile(append(strings.Fields(string(lines)), copyMark))
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a server that moves alone has no such file
		slog.Warn("pontoon-kv: cannot record that this directory is a copy", "reason", err)
	}
}
