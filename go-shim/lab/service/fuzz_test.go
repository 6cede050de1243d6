package service

import (
	"bytes"
	"testing"
)

// FuzzSingle sends each of two requests twice. A repeated request must get the same reply.
func FuzzSingle(f *testing.F) {
	request := func(kind, serial byte) []byte {
		head := make([]byte, singleHead)
		head[0], head[9], head[17] = kind, serial, 1
		return append(head, "kvalue"...)
	}
	f.Add(request(singlePut, 1), request(singleAppend, 2))
	f.Add(request(singleAppend, 1), request(singleGet, 1))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		server := NewSingle()
		for _, request := range [][]byte{first, second} {
			var reply, repeated []byte
			server.Do(request, &reply)
			server.Do(request, &repeated)
			if !bytes.Equal(reply, repeated) {
				t.Errorf("%q gets %q, and then %q", request, reply, repeated)
			}
		}
	})
}
