//go:build go1.25

package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryTwoBitErrorInAFrameIsDetected(t *testing.T) {
	f, header := frame{number: 7, group: 3, body: []byte("sixteen bytes...")}, [frameHeader]byte{}
	f.encodeHeader(&header, true)
	r := newFrameReader(nil, true)
	for first := range 8 * (frameHeader + len(f.body)) {
		for second := range first + 1 { // equal bits leave the frame intact
			if first/8 == 2 || first/8 == 3 || second/8 == 2 || second/8 == 3 {
				continue // the frame would only be incomplete, after a large allocation
			}
			wire := append(header[:frameHeader:frameHeader], f.body...)
			wire[first/8] ^= 1 << (first % 8)
			wire[second/8] ^= 1 << (second % 8)
			r.Reset(bytes.NewReader(wire))
			if got, err := r.next(); (err == nil) != (first == second) {
				t.Fatalf("bits %d and %d: %+v, %v", first, second, got, err)
			}
		}
	}
}

// A burst hits the first request or the first reply, at every position from the flags on.
func TestCorruptFramesAreNeverDelivered(t *testing.T) {
	request, random := bytes.Repeat([]byte("data"), 10), rand.New(rand.NewPCG(1, 2))
	for _, hitsRequest := range []bool{true, false} {
		for back := 4; back <= len(request)+1; back++ {
			synctest.Test(t, func(t *testing.T) {
				l := &link{}
				l.alter = func(toServer bool, b []byte) {
					if toServer == hitsRequest && l.dials.Load() == 1 && bytes.HasSuffix(b, request) {
						burst := b[len(b)-back:]
						binary.LittleEndian.PutUint32(burst, binary.LittleEndian.Uint32(burst)^(random.Uint32()|flagChecksum))
					}
				}
				one := linkedPair(t, l, func(got []byte) ([]byte, error) {
					if !bytes.Equal(got, request) {
						t.Errorf("the server receives %q", got)
					}
					return got, nil
				})
				if got := <-sendTo2(one, request); got.err == nil {
					t.Errorf("the client receives %q", got.reply)
				}
				time.Sleep(redialMax)
				if got := <-sendTo2(one, request); !bytes.Equal(got.reply, request) {
					t.Errorf("on a new connection: %q, %v", got.reply, got.err)
				}
			})
		}
	}
}

// The bytes are those that commit f46fc80 sends and expects.
func TestOlderClientGetsRepliesWithoutChecksums(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		listenOn(t, l, Options{ID: 2}).Group(1).Serve(handlerFunc(echo))
		conn, _ := l.connect(context.Background(), "", "")
		defer conn.Close()
		const zeros, id = "\x00\x00\x00\x00\x00\x00\x00", "\x02\x00\x00\x00" + "\x01\x02\x03\x04\x05\x06\x07\x08"
		io.WriteString(conn, "pontoon1\x01"+"\x01"+zeros+"\x02"+zeros+"\x00"+zeros+"\x00"+zeros+"\x00")
		io.WriteString(conn, id+"\x01"+zeros+"\x00"+"hi")
		want := id + "\x00" + zeros + "\x00" + "hi"
		got := make([]byte, len(want))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
			t.Errorf("the reply is %q, %v, want %q", got, err, want)
		}
	})
}

// serveAsOlderVersion echoes requests as commit f46fc80 does: with the same 8 bytes of ID, and no flags.
func serveAsOlderVersion(conn net.Conn) {
	defer conn.Close()
	readGreeting(conn)
	for header := make([]byte, frameHeader); ; {
		if _, err := io.ReadFull(conn, header); err != nil {
			return
		}
		body := make([]byte, binary.LittleEndian.Uint32(header))
		io.ReadFull(conn, body)
		clear(header[12:])
		conn.Write(append(header, body...))
	}
}

// An older server sends no receipts, so only the writes show that a long request makes progress.
func TestOlderServerRepliesOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{accepted: make(chan net.Conn, 1), bytesPerSecond: 200 << 10}
		go func() { serveAsOlderVersion(<-l.accepted) }()
		one := connectTo(listenOn(t, &link{}, Options{ID: 1}), l, 2)
		one.peer(2).long.number = math.MaxUint32 - 1 // the IDs wrap around
		for _, length := range []int{longRequest, 4 << 20, longRequest} {
			request := bytes.Repeat([]byte("x"), length)
			if got := <-sendTo2(one, request); got.err != nil || !bytes.Equal(got.reply, request) {
				t.Fatalf("%d of %d bytes, %v", len(got.reply), length, got.err)
			}
		}
	})
}
