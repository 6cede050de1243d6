package transport

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryTwoBitErrorInAFrameIsDetected(t *testing.T) {
	f, header := frame{number: 7, group: 3, body: []byte("sixteen bytes...")}, [frameHeader]byte{}
	f.encodeHeader(&header)
	r := newFrameReader(nil)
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
						binary.LittleEndian.PutUint32(burst, binary.LittleEndian.Uint32(burst)^(random.Uint32()|2))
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

// A server of the previous release expects these bytes during a rolling upgrade.
func TestFrameHeaderKeepsItsEncoding(t *testing.T) {
	var header [frameHeader]byte
	(&frame{number: 7, group: 3, body: []byte("hi")}).encodeHeader(&header)
	if got := hex.EncodeToString(header[:]); got != "02000000070000004e7e3d9303000000000000000c" {
		t.Errorf("the header is %s", got)
	}
}

func TestRequestIDsWrapAroundOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := linkedPair(t, &link{bytesPerSecond: 200 << 10}, echo)
		one.peer(2).long.number = math.MaxUint32 - 1
		for _, length := range []int{longRequest, 4 << 20, longRequest} {
			request := bytes.Repeat([]byte("x"), length)
			if got := <-sendTo2(one, request); got.err != nil || !bytes.Equal(got.reply, request) {
				t.Fatalf("%d of %d bytes, %v", len(got.reply), length, got.err)
			}
		}
	})
}

// uncheckedFrames have the ID 1, the group 1 and no check of their length.
func uncheckedFrames() map[string][]byte {
	body, plain := []byte("hi"), [frameHeader]byte{0: 2, 4: 1, 12: 1}
	summed := plain
	summed[20] = 2
	binary.LittleEndian.PutUint32(summed[8:], checksum(&summed, body))
	return map[string][]byte{"no checksum": append(plain[:], body...), "only a checksum": append(summed[:], body...)}
}

func TestFrameWithoutChecksIsCorrupt(t *testing.T) {
	for name, encoded := range uncheckedFrames() {
		r := newFrameReader(bytes.NewReader(encoded))
		if _, err := r.next(); !errors.Is(err, errCorrupt) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
