package transport

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"
)

// recordedConn is a connection that delivers fixed bytes.
type recordedConn struct {
	net.Conn
	in *bytes.Reader
}

func (c recordedConn) Read(b []byte) (int, error)    { return c.in.Read(b) }
func (recordedConn) SetReadDeadline(time.Time) error { return nil }

// FuzzConnection reads bytes as a handshake with frames, and as the chunks of a snapshot.
func FuzzConnection(f *testing.F) {
	var header [frameHeader]byte
	(&frame{number: 1, group: 1, body: []byte("abc")}).encodeHeader(&header)
	f.Add(append(append(greeting{purpose: forRequests, group: ownVersions.encode()}.encode(), header[:]...), "abc"...))
	f.Add([]byte("\x03\x00\x00\x00abc\x00\x00\x00\x00"))
	f.Add(binary.LittleEndian.AppendUint32(nil, noSnapshot))
	f.Fuzz(func(t *testing.T, input []byte) {
		in := bytes.NewReader(input)
		if hello, err := readGreeting(in); err == nil && !bytes.HasPrefix(input, hello.encode()) {
			t.Fatalf("the handshake %+v has another encoding", hello)
		}
		for frames := newFrameReader(in); ; {
			next, err := frames.next()
			if err != nil {
				break
			}
			if !bytes.Contains(input, next.body) {
				t.Fatalf("the body %q was not sent", next.body)
			}
		}
		snapshot, err := io.ReadAll(&download{from: &remote{}, conn: recordedConn{in: bytes.NewReader(input)}})
		if err == nil && len(snapshot)+4 > len(input) {
			t.Fatalf("a snapshot of %d bytes is complete without its last chunk", len(snapshot))
		}
	})
}
