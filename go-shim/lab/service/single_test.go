package service

import (
	"bytes"
	"testing"
	"testing/synctest"
)

// lossy is an end of labrpc to a Single, and loses what fates says: the request, the
// reply, or nothing.
type lossy struct {
	server *Single
	fates  string
	lost   func() // is called when a reply was lost
}

func (e *lossy) Call(_ string, args, reply any) bool {
	fate := byte(' ')
	if e.fates != "" {
		fate, e.fates = e.fates[0], e.fates[1:]
	}
	if fate == 'q' {
		return false
	}
	var answer []byte
	e.server.Do(args.([]byte), &answer)
	if fate == 'r' {
		e.lost()
		return false
	}
	*reply.(*[]byte) = answer
	return true
}

// Whatever is lost, a write is executed once, and its answer stays the same while others
// write.
func TestSingleExecutesOnce(t *testing.T) {
	for _, fates := range []string{"", "q", "r", "qr", "rqr"} {
		for _, c := range []struct{ meanwhile, before, after string }{
			{"", "ab", "abc"},
			{"append", "ab", "abcx"},
			{"put", "ab", "x"},
		} {
			synctest.Test(t, func(t *testing.T) {
				server := NewSingle()
				other := NewSingleClient(&lossy{server: server})
				other.Append("k", "a")
				other.Append("k", "b")
				others := func() {
					switch c.meanwhile {
					case "append":
						other.Append("k", "x")
					case "put":
						other.Put("k", "x")
					}
					c.meanwhile = ""
				}
				client := NewSingleClient(&lossy{server, fates, others})
				if before := client.Append("k", "c"); before != c.before {
					t.Errorf("%q, %+v: Append returned %q", fates, c, before)
				}
				others() // if no reply was lost
				if after := client.Get("k"); after != c.after {
					t.Errorf("%q, %+v: Get returned %q", fates, c, after)
				}
				if client.Put("k", "new"); other.Get("k") != "new" || other.Get("none") != "" {
					t.Errorf("%q and %q after a Put", other.Get("k"), other.Get("none"))
				}
			})
		}
	}
}

func TestSingleIgnoresWhatIsNoRequest(t *testing.T) {
	for _, request := range [][]byte{nil, make([]byte, singleHead-1), bytes.Repeat([]byte{255}, singleHead+9)} {
		var reply []byte
		if NewSingle().Do(request, &reply); reply != nil {
			t.Errorf("%d bytes: %q", len(request), reply)
		}
	}
}
