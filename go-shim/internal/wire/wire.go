// Package wire puts numbers and bytes together as varints and lengths, and takes
// them apart again.
package wire

import "encoding/binary"

// Append appends the length of s, and s.
func Append[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// Reader takes apart what was put together of varints and bytes. After a
// failure it is Bad and yields zeros.
type Reader struct {
	B   []byte // what is left
	Bad bool
}

// Uvarint takes a number.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.B)
	if n <= 0 {
		r.B, r.Bad = nil, true
		return 0
	}
	r.B = r.B[n:]
	return v
}

// Int takes a number that was an int.
func (r *Reader) Int() int { return int(r.Uvarint()) }

// Bytes takes a length and as many bytes; the result is a part of B.
func (r *Reader) Bytes() []byte {
	n := r.Uvarint()
	if n > uint64(len(r.B)) {
		r.B, r.Bad = nil, true
		return nil
	}
	b := r.B[:n:n]
	r.B = r.B[n:]
	return b
}

// Announcement is the first byte of a request that announces a snapshot file. The reply comes when
// the receiver has downloaded the file.
const Announcement = 0xff
