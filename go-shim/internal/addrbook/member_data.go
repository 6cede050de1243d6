package addrbook

import (
	"strings"

	"pontoon.dev/go-shim/internal/wire"
)

// dataPrefix marks a member's data among encoded addresses. The record has the form of an address,
// and the member's real address follows it.
const dataPrefix = "\x00data:"

// demotedPrefix and the digit 1 precede the stored data of a server that was ever demoted. A voter
// becomes a learner in no other way, so the mark is never removed. With the digit 0 the prefix
// escapes data that itself begins with it.
const demotedPrefix = "\x00demoted:"

// StoredData returns the form that Member.Data has in the log, in snapshots and in a book.
func StoredData(data string, wasDemoted bool) string {
	switch {
	case wasDemoted:
		return demotedPrefix + "1" + data
	case strings.HasPrefix(data, demotedPrefix):
		return demotedPrefix + "0" + data
	}
	return data
}

// parseData is the inverse of StoredData.
func parseData(stored string) (data string, wasDemoted bool) {
	if data, ok := strings.CutPrefix(stored, demotedPrefix+"1"); ok {
		return data, true
	}
	return strings.TrimPrefix(stored, demotedPrefix+"0"), false
}

// AppendData appends a member's stored data and address. Empty data removes the member's.
func AppendData(to []byte, id uint64, address, data string) []byte {
	return AppendAddress(AppendAddress(to, id, dataPrefix+data), id, address)
}

// AppendMember appends a member's address, and its stored data unless that is empty.
func AppendMember(to []byte, id uint64, address, data string) []byte {
	if data == "" {
		return AppendAddress(to, id, address)
	}
	return AppendData(to, id, address, data)
}

// AddData adds the members' data among encoded addresses.
func (b Book) AddData(encoded []byte) {
	var previousID uint64
	var previous string
	for r := (wire.Reader{B: encoded}); len(r.B) > 0; {
		id, text := r.Uvarint(), string(r.Bytes())
		if stored, ok := strings.CutPrefix(previous, dataPrefix); ok && id == previousID && !r.Bad {
			data, isDemotion := parseData(stored)
			_, wasDemoted := parseData(b[id])
			b[id] = StoredData(data, isDemotion || wasDemoted)
			if b[id] == "" {
				delete(b, id)
			}
			text = "" // this record is an address, even if it begins with dataPrefix
		}
		previousID, previous = id, text
	}
}

// SnapshotData returns the members' data in a service's snapshot.
func SnapshotData(snapshot []byte) Book {
	data, r := Book{}, wire.Reader{B: snapshot}
	data.AddData(r.Bytes())
	return data
}
