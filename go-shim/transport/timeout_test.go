package transport

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// keepSending sends a request every 100 ms until the test ends, as a leader does.
func keepSending(t *testing.T, from *Group, bytes int) {
	go func() {
		for t.Context().Err() == nil {
			sendTo2(from, make([]byte, bytes))
			time.Sleep(100 * time.Millisecond)
		}
	}()
}

func TestBlackHoleTimesOutDespiteFurtherWrites(t *testing.T) {
	for _, bytes := range []int{30, 100 << 10} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{}
			one := linkedPair(t, l, echo)
			if got := <-sendTo2(one, make([]byte, bytes)); got.err != nil {
				t.Fatal(got.err)
			}
			time.Sleep(7 * time.Second)
			l.dropUpTo.Store(math.MaxInt32) // new connections too
			begin, lost := time.Now(), sendTo2(one, make([]byte, bytes))
			keepSending(t, one, bytes)
			select {
			case got := <-lost:
				if took := time.Since(begin); !errors.Is(got.err, ErrUnreachable) || took != silence {
					t.Errorf("%d bytes: %v after %v", bytes, got.err, took)
				}
			case <-time.After(time.Minute):
				t.Fatalf("%d bytes: the request still waits after a minute", bytes)
			}
			l.dropUpTo.Store(1)
			time.Sleep(redialMax)
			if got := <-sendTo2(one, make([]byte, bytes)); got.err != nil {
				t.Errorf("%d bytes, on a new connection: %v", bytes, got.err)
			}
		})
	}
}

// The timeout counts from the request, not from the last reply before an idle period.
func TestIdleConnectionStaysOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		one := linkedPair(t, l, func(request []byte) ([]byte, error) {
			time.Sleep(silence - time.Second)
			return request, nil
		})
		for idle := time.Second; idle < time.Minute; idle += 7 * time.Second {
			if got := <-sendTo2(one, []byte("x")); got.err != nil || l.dials.Load() != 1 {
				t.Fatalf("%v, %d connections", got.err, l.dials.Load())
			}
			time.Sleep(idle)
		}
	})
}

// The request takes 40 s to arrive. The socket's buffer hides that from the sender, or does not.
func TestSlowLinkDeliversALongRequest(t *testing.T) {
	for _, bufferBytes := range []int{0, 8 << 20} {
		synctest.Test(t, func(t *testing.T) {
			l := &link{bytesPerSecond: 100 << 10, bufferBytes: bufferBytes}
			one := linkedPair(t, l, echo)
			if got := <-sendTo2(one, make([]byte, 4<<20)); got.err != nil || len(got.reply) != 4<<20 {
				t.Errorf("buffer of %d bytes: %d bytes, %v", bufferBytes, len(got.reply), got.err)
			}
		})
	}
}

func TestSlowHandlerKeepsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		one := linkedPair(t, l, func(request []byte) ([]byte, error) {
			time.Sleep(10 * time.Minute)
			return request, nil
		})
		if got := <-sendTo2(one, []byte("x")); got.err != nil || l.dials.Load() != 1 {
			t.Errorf("%v, %d connections", got.err, l.dials.Load())
		}
	})
}

func TestHungHandlersDoNotBlockAConnectionForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := linkedPair(t, &link{}, func(request []byte) ([]byte, error) {
			if len(request) == 1 { // as for a group whose disk hangs
				<-t.Context().Done()
			}
			return request, nil
		})
		for range answeringMax + 1 {
			sendTo2(one, []byte("x"))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(2 * silence)
		select {
		case got := <-sendTo2(one, []byte("other")):
			if got.err != nil {
				t.Error(got.err)
			}
		case <-time.After(time.Minute):
			t.Error("the request still waits after a minute")
		}
	})
}
