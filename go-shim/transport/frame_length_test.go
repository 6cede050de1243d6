package transport

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestFlippedLengthBitIsDetectedBeforeTheBody(t *testing.T) {
	r := newFrameReader(nil)
	for length := range 200 {
		for bit := range 32 {
			f, header := frame{number: 7, body: make([]byte, length)}, [frameHeader]byte{}
			f.encodeHeader(&header)
			header[bit/8] ^= 1 << (bit % 8)
			r.Reset(bytes.NewReader(header[:]))
			if _, err := r.next(); !errors.Is(err, errCorrupt) {
				t.Fatalf("length %d, bit %d: %v", length, bit, err)
			}
		}
	}
}

func TestFlippedLengthBitFailsItsRequestImmediately(t *testing.T) {
	request := []byte("a request")
	for _, hitsRequest := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{}
			l.alter = func(toServer bool, b []byte) {
				if toServer == hitsRequest && l.dials.Load() == 1 && bytes.HasSuffix(b, request) {
					b[len(b)-len(request)-frameHeader+2] ^= 0x10 // 1 MiB more
				}
			}
			one, began := linkedPair(t, l, echo), time.Now()
			if got := <-sendTo2(one, request); got.err == nil || time.Since(began) >= time.Second {
				t.Errorf("after %v: %q, %v", time.Since(began), got.reply, got.err)
			}
			time.Sleep(redialMax)
			if got := <-sendTo2(one, request); !bytes.Equal(got.reply, request) {
				t.Errorf("on a new connection: %q, %v", got.reply, got.err)
			}
		})
	}
}
