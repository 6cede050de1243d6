package raft

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pontoon.dev/go-shim/internal/wire"
)

// memberDataMax bounds Member.Data, which is in every snapshot and in the request that announces one.
const memberDataMax = 4096

// dataPrefix marks a member's data among encoded addresses. The record has the form of an address,
// and the member's real address follows it, so earlier versions read it and then overwrite it.
const dataPrefix = "\x00data:"

// demotedPrefix and the digit 1 precede the stored data of a server that was ever demoted. A voter
// becomes a learner in no other way, so the mark is never removed. With the digit 0 the prefix
// escapes data that itself begins with it.
const demotedPrefix = "\x00demoted:"

// storedData returns the form that Member.Data has in the log, in snapshots and in a book.
func storedData(data string, wasDemoted bool) string {
	switch {
	case wasDemoted:
		return demotedPrefix + "1" + data
	case strings.HasPrefix(data, demotedPrefix):
		return demotedPrefix + "0" + data
	}
	return data
}

// parseData is the inverse of storedData.
func parseData(stored string) (data string, wasDemoted bool) {
	if data, ok := strings.CutPrefix(stored, demotedPrefix+"1"); ok {
		return data, true
	}
	return strings.TrimPrefix(stored, demotedPrefix+"0"), false
}

func appendAddress(to []byte, id uint64, address string) []byte {
	return wire.Append(binary.AppendUvarint(to, id), address)
}

// appendData appends a member's stored data and address. Empty data removes the member's.
func appendData(to []byte, m Member) []byte {
	return appendAddress(appendAddress(to, m.ID, dataPrefix+m.Data), m.ID, m.Address)
}

// appendMember appends a member's address, and its stored data unless that is empty.
func appendMember(to []byte, m Member) []byte {
	if m.Data == "" {
		return appendAddress(to, m.ID, m.Address)
	}
	return appendData(to, m)
}

// addData adds the members' data among encoded addresses.
func (b book) addData(encoded []byte) {
	var previousID uint64
	var previous string
	for r := (wire.Reader{B: encoded}); len(r.B) > 0; {
		id, text := r.Uvarint(), string(r.Bytes())
		if stored, ok := strings.CutPrefix(previous, dataPrefix); ok && id == previousID && !r.Bad {
			data, isDemotion := parseData(stored)
			_, wasDemoted := parseData(b[id])
			if b[id], text = storedData(data, isDemotion || wasDemoted), ""; b[id] == "" {
				delete(b, id)
			}
		}
		previousID, previous = id, text
	}
}

// snapshotData returns the members' data in a service's snapshot.
func snapshotData(snapshot []byte) book {
	data, r := book{}, wire.Reader{B: snapshot}
	data.addData(r.Bytes())
	return data
}

// encode returns the applied addresses and data, for a snapshot.
func (a *addressState) encode() (encoded []byte) {
	all := maps.Clone(a.applied)
	maps.Copy(all, a.data)
	for _, id := range all.ids() {
		encoded = appendMember(encoded, Member{ID: id, Address: a.applied[id], Data: a.data[id]})
	}
	return encoded
}

func (m Member) checkData() error {
	if len(m.Data) > memberDataMax {
		return fmt.Errorf("%w: the Data of server %d has %d bytes, and the limit is %d", ErrTooLarge, m.ID, len(m.Data), memberDataMax)
	}
	return nil
}

// SetMemberData replaces the Member.Data of server id, or removes it if data is empty. Call it on
// the leader.
//
// Older versions of Pontoon do not support Member.Data, and their snapshots would lose it.
// SetMemberData therefore asks the other members first, and returns ErrUnsupported if one of them
// runs such a version. A member that does not reply is not checked.
func (n *Node) SetMemberData(ctx context.Context, id uint64, data string) error {
	if err := (Member{ID: id, Data: data}).checkData(); err != nil {
		return err
	}
	return n.editMember(ctx, id, func(m *memberRecord) error {
		if m.Data == data {
			return nil
		}
		m.Data = data
		return n.checkVersions(ctx, n.otherMembers())
	})
}

func (n *Node) otherMembers() (ids []uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.replica.events.members {
		if m.ID != n.replica.state.ID {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// checkVersions returns an ErrUnsupported if one of the servers replies and runs a version without
// member data. It waits for a silent server for at most an election timeout.
func (n *Node) checkVersions(ctx context.Context, ids []uint64) (err error) {
	results := make(chan error)
	for _, id := range ids {
		go func() {
			_, err := n.hello(ctx, id, func() bool { return n.isSilent(id) })
			results <- err
		}()
	}
	for range ids {
		if result := <-results; errors.Is(result, ErrUnsupported) {
			err = errors.Join(err, fmt.Errorf("%w: %w before members get Data", ErrMembers, result))
		}
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

// isSilent reports whether the health check has found a server unreachable.
func (n *Node) isSilent(id uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.replica.links.find(id)
	return l != nil && l.isSilent && !l.hasReplied
}

// checkDataSupport checks the versions that adding m relies on: all members' if it changes data, and
// that of a new server if any member has data.
func (n *Node) checkDataSupport(ctx context.Context, m Member, isMember, changesData bool) error {
	var ids []uint64
	if changesData {
		ids = n.otherMembers()
	}
	members, _ := n.Members()
	if !isMember && (changesData || slices.ContainsFunc(members, func(m Member) bool { return m.Data != "" })) {
		defer n.lendAddress(m)()
		ids = append(ids, m.ID)
	}
	return n.checkVersions(ctx, ids)
}
