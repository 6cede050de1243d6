package transport

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"pontoon.dev/go-shim/internal/test/simnet"
	"pontoon.dev/go-shim/internal/test/truthtable"
)

func TestUpkeepTable(t *testing.T) {
	names := map[upkeep]string{
		leaveAlone: "leave", openConnection: "open", sendPing: "ping", probeServer: "probe", closeConnection: "close",
	}
	truthtable.Check(t, `
		connected  silent          roundTrip  requests   result
		*          0.75s           *          *          leave
		no         1s,1.5s,3s,10s  *          *          open
		yes        1s              *          *          ping
		yes        1.5s            0.3s,9s    *          ping
		yes        1.5s            0s         none,some  probe
		yes        1.5s            0s         limit      leave
		yes        3s              *          none,some  probe
		yes        3s,10s          *          limit      leave
		yes        10s             *          some       probe
		yes        10s             *          none       close
	`, func(in truthtable.Inputs) string {
		state := lineState{
			silentFor: must(time.ParseDuration(in["silent"])),
			roundTrip: must(time.ParseDuration(in["roundTrip"])),
			requests:  map[string]int{"some": 3, "limit": answeringMax}[in["requests"]],
		}
		if in.Is("connected") {
			state.conn = &net.TCPConn{}
		}
		return names[decideUpkeep(state)]
	})
}

func TestDeadIdleConnectionIsReplacedBeforeItIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{}
		one := linkedPair(t, l, echo)
		for group := range uint64(100) {
			one.tcp.Group(group).Serve(handlerFunc(echo))
			one.tcp.Group(group).SetAddress(2, "link")
		}
		time.Sleep(time.Minute)
		if l.dials.Load() != 2 {
			t.Errorf("100 groups have made %d connections", l.dials.Load())
		}
		l.dropUpTo.Store(2)
		time.Sleep(4 * time.Second)
		dials, began := l.dials.Load(), time.Now()
		err := errors.Join((<-sendTo2(one, []byte("x"))).err, (<-sendTo2(one, make([]byte, longRequest))).err)
		if err != nil || time.Since(began) > 0 || l.dials.Load() != dials {
			t.Errorf("%v after %v and %d new connections", err, time.Since(began), l.dials.Load()-dials)
		}
	})
}

func TestConnectionOutlastsAPauseOfTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, until := time.Now().Add(time.Second), time.Now().Add(5*time.Second)
		l := &link{alter: func(bool, []byte) {
			if time.Now().After(from) {
				time.Sleep(time.Until(until))
			}
		}}
		one := linkedPair(t, l, echo)
		for range 10 {
			if got := <-sendTo2(one, []byte("x")); got.err != nil {
				t.Fatal(got.err)
			}
			time.Sleep(time.Second / 3)
		}
	})
}

func TestDownAfterWithoutAUnitIsRejected(t *testing.T) {
	if _, err := Listen(Options{Address: "127.0.0.1:0", InsecurePlainText: true, DownAfter: 200}); !errors.Is(err, ErrOptions) {
		t.Errorf("got %v", err)
	}
}

func TestSlowLinkWithTLSKeepsItsConnections(t *testing.T) {
	for size, count := range map[int]int{400: 500, 100 << 10: 2} {
		withDNS(t, func(r *resolving) {
			r.network = simnet.New(func(_, _ string) simnet.Link { return simnet.Link{BytesPerSecond: 4000} })
			r.start(2, "b", "192.0.2.2")
			one := r.start(1, "a", "192.0.2.1").Group(1)
			one.SetAddress(2, "b:1")
			var replies []<-chan outcome
			for range count {
				replies = append(replies, sendTo2(one, make([]byte, size)))
			}
			for _, reply := range replies {
				if err := (<-reply).err; err != nil {
					r.Fatalf("%d bytes: %v", size, err)
				}
			}
		})
	}
}
