package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// ErrNoSnapshot is returned by Group.FetchSnapshot if the remote server cannot open the requested
// snapshot file.
var ErrNoSnapshot = errors.New("transport: the server does not have that snapshot")

// A snapshot's connection carries pieces: a length, and as many bytes. A piece of no
// bytes is the end, so that a connection that breaks is no end.
const pieceMax = 256 << 10

// uploadTimeout is the time for writing one chunk. It is long, because the kernel wakes a writer only
// when much of its buffer is free, and because the receiver closes a connection that is silent.
const uploadTimeout = 5 * time.Minute

// noSnapshot stands in place of the first piece's length.
const noSnapshot = ^uint32(0)

// upload answers a FetchSnapshot.
func upload(conn net.Conn, peer Peer, hello greeting) {
	piece := make([]byte, 4+pieceMax)
	write := func(b []byte) error {
		conn.SetWriteDeadline(time.Now().Add(uploadTimeout))
		defer closeAfterDeadline(conn, uploadTimeout).Stop()
		_, err := conn.Write(b)
		return err
	}
	snapshot, err := io.ReadCloser(nil), ErrNoSnapshot
	if peer != nil {
		snapshot, err = peer.OpenSnapshot(hello.name, hello.offset)
	}
	if err != nil {
		binary.LittleEndian.PutUint32(piece, noSnapshot)
		write(piece[:4])
		return
	}
	defer snapshot.Close()
	for {
		n, err := io.ReadFull(snapshot, piece[4:])
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return
		}
		binary.LittleEndian.PutUint32(piece, uint32(n))
		if write(piece[:4+n]) != nil || n == 0 {
			return
		}
	}
}

// download is the other end.
type download struct {
	tcp  *TCP
	from *remote
	conn net.Conn
	left int // of the piece
	end  bool
}

// next reads how long the next piece is.
func (d *download) next() error {
	var length [4]byte
	d.conn.SetReadDeadline(time.Now().Add(silence))
	if _, err := io.ReadFull(d.conn, length[:]); err != nil {
		return unexpected(err)
	}
	switch n := binary.LittleEndian.Uint32(length[:]); {
	case n == noSnapshot:
		return ErrNoSnapshot
	case n > pieceMax:
		return fmt.Errorf("transport: invalid snapshot chunk of %d bytes", n)
	default:
		d.left, d.end = int(n), n == 0
		return nil
	}
}

// Read implements io.Reader.
func (d *download) Read(b []byte) (int, error) {
	if d.left == 0 && !d.end {
		if err := d.next(); err != nil {
			return 0, err
		}
	}
	if d.end {
		return 0, io.EOF
	}
	d.conn.SetReadDeadline(time.Now().Add(silence))
	n, err := d.conn.Read(b[:min(len(b), d.left)])
	d.left -= n
	d.from.isHeard.Store(true)
	return n, unexpected(err)
}

// Close implements io.Closer.
func (d *download) Close() error {
	d.tcp.drop(d.conn)
	return nil
}

// unexpected says that a connection's end is not the snapshot's.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
