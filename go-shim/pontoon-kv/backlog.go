package main

import "io"

// backlog is input that was read before its turn. It has chunks of bufferSize, because one buffer that grows
// would need several times the size of its content.
type backlog struct {
	chunks [][]byte // only the last one has room
	bytes  int
}

func (b *backlog) Len() int { return b.bytes }

// readOnce adds the result of one read of at most limit bytes.
func (b *backlog) readOnce(source io.Reader, limit int) error {
	last := len(b.chunks) - 1
	if last < 0 || len(b.chunks[last]) == cap(b.chunks[last]) {
		b.chunks = append(b.chunks, make([]byte, 0, bufferSize))
		last++
	}
	chunk := b.chunks[last]
	n, err := source.Read(chunk[len(chunk):min(cap(chunk), len(chunk)+limit)])
	b.chunks[last] = chunk[:len(chunk)+n]
	b.bytes += n
	return err
}

// fill reads until the backlog has size bytes, or until an error.
func (b *backlog) fill(source io.Reader, size int) (err error) {
	for err == nil && b.bytes < size {
		err = b.readOnce(source, size-b.bytes)
	}
	return err
}

// take moves as many bytes as possible to the caller, and frees each chunk that it empties.
func (b *backlog) take(to []byte) (n int) {
	for n < len(to) && len(b.chunks) > 0 {
		copied := copy(to[n:], b.chunks[0])
		n += copied
		b.chunks[0] = b.chunks[0][copied:]
		if len(b.chunks[0]) == 0 {
			b.chunks[0] = nil
			b.chunks = b.chunks[1:]
		}
	}
	b.bytes -= n
	return n
}
