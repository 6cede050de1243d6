// Package labtest has the checks that the tests of the Rafts in this module share.
package labtest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// Hostile gives what describes messages anything but messages: it has to say that
// it does not know, or something believable, and never panics. samples are whole
// messages, requests and replies.
func Hostile(t *testing.T, samples ...[]byte) {
	t.Helper()
	random := rand.New(rand.NewPCG(3, 4))
	try := func(data []byte) {
		for _, reply := range []bool{false, true} {
			m, ok := trace.Describe("Raft.Step", data, reply)
			if m.Entries < 0 || m.Entries > 1<<20 || len(m.Text) > 1000 || ok && m.Known == (m.Type == trace.PreVote) {
				t.Fatalf("%x: %+v", data, m)
			}
			if m, ok := trace.Describe("Raft.Other", data, reply); ok {
				t.Fatalf("another method's: %+v", m)
			}
		}
	}
	try(nil)
	for first := range 256 {
		try([]byte{byte(first)})
		try(append([]byte{byte(first)}, slices.Repeat([]byte{0xff}, 40)...))
	}
	for _, sample := range samples {
		for size := range sample {
			try(sample[:size])
		}
		try(slices.Concat(sample, sample))
		for range 3000 {
			data := slices.Clone(sample)
			for range 1 + random.IntN(4) {
				at := random.IntN(len(data))
				switch random.IntN(3) {
				case 0:
					data[at] = byte(random.Uint32())
				case 1:
					data = slices.Insert(data, at, byte(random.Uint32()))
				default:
					data = slices.Delete(data, at, at+random.IntN(min(4, len(data)-at)))
				}
			}
			try(data)
		}
	}
}
