package transport

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

const upgradeStep = "stop all servers, upgrade them to the same release, and then start them again"

// otherReleases says for some ranges of versions whether this release works with them.
var otherReleases = map[versions]bool{{0, 0}: false, {0, 1}: true, {0, 7}: true, {1, 2}: true, {2, 2}: false, {3, 9}: false}

func encodeFrame(f frame) []byte {
	var header [frameHeader]byte
	f.encodeHeader(&header)
	return append(header[:], f.body...)
}

// replyAs returns a link to a server that sends first, and then the result of reply for each request.
func replyAs(t *testing.T, first []byte, reply func(request frame) []byte) *link {
	l := &link{accepted: make(chan net.Conn, 16), closed: make(chan struct{})}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_, err := readGreeting(conn)
				if err == nil && first != nil {
					_, err = conn.Write(first)
				}
				for requests := newFrameReader(conn); err == nil; {
					var request frame
					if request, err = requests.next(); err == nil {
						_, err = conn.Write(reply(request))
					}
				}
			}()
		}
	}()
	return l
}

func serverWith(t *testing.T, v versions) *link {
	return replyAs(t, encodeFrame(frame{group: v.encode()}), encodeFrame)
}

// receiver is server 2, whose connections to server 1 use the link in back.
type receiver struct {
	link
	logs    logLines
	group   *Group
	back    atomic.Pointer[link] // nil if they time out
	handled atomic.Int32
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{}
	r.group = listenOn(t, &r.link, Options{ID: 2, Logger: r.logs.logger(), Dialer: r}).Group(1)
	r.group.Serve(handlerFunc(func(request []byte) ([]byte, error) {
		r.handled.Add(1)
		return request, nil
	}))
	return r
}

func (r *receiver) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if back := r.back.Load(); back != nil {
		return back.connect(ctx, network, address)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

// open connects as server 1.
func (r *receiver) open(t *testing.T, v versions) net.Conn {
	conn := must(r.connect(context.Background(), "", ""))
	t.Cleanup(func() { conn.Close() })
	must(conn.Write(greeting{purpose: forRequests, from: 1, to: 2, group: v.encode()}.encode()))
	return conn
}

// handles reports whether a request on conn reaches the group.
func (r *receiver) handles(conn net.Conn) bool {
	before := r.handled.Load()
	_, _ = conn.Write(encodeFrame(frame{number: 1, group: 1, body: []byte("hi")})) // it may be closed
	synctest.Wait()
	return r.handled.Load() > before
}

func TestHandshakeAndFirstReplyNameTheVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{accepted: make(chan net.Conn, 1)}
		sendTo2(connectTo(listenOn(t, &link{}, Options{ID: 1}), l, 2), []byte("hi"))
		conn, hello := <-l.accepted, make([]byte, greetingBytes)
		must(io.ReadFull(conn, hello))
		conn.Close()
		const want = "706f6e746f6f6e31 01 0100000000000000 0200000000000000 0000000000000000 0100000001000000 00"
		if got := hex.EncodeToString(hello); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("the handshake is %s", got)
		}
		if first := must(newFrameReader(newReceiver(t).open(t, ownVersions)).next()); first.number != 0 || first.group != 1<<32|1 {
			t.Errorf("the first reply is %+v", first)
		}
	})
}

func TestRequestsNeedACommonVersion(t *testing.T) {
	for v, works := range otherReleases {
		synctest.Test(t, func(t *testing.T) {
			r := newReceiver(t)
			conn := r.open(t, v)
			if got := r.handles(conn); got != works || (r.logs.count(upgradeStep) == 1) == works {
				t.Errorf("%v: handled is %v, with the step %d times in the log", v, got, r.logs.count(upgradeStep))
			}
			if first := must(newFrameReader(conn).next()); decodeVersions(first.group) != ownVersions {
				t.Errorf("%v: the first reply is %+v", v, first)
			}
			if !works {
				must(io.ReadAll(conn)) // the server closes the connection
			}
		})
	}
}

func TestRepliesNeedACommonVersion(t *testing.T) {
	for v, works := range otherReleases {
		synctest.Test(t, func(t *testing.T) {
			r := newReceiver(t)
			r.back.Store(serverWith(t, v))
			r.group.SetAddress(1, "back:1")
			result := make(chan error)
			r.group.Send(1, []byte("hi"), func(_ []byte, err error) { result <- err })
			err := <-result
			if works && err != nil {
				t.Errorf("%v: %v", v, err)
			}
			if !works && (!errors.Is(err, errVersions) || r.logs.count(upgradeStep) != 1) {
				t.Errorf("%v: got %v, with the step %d times in the log", v, err, r.logs.count(upgradeStep))
			}
		})
	}
}
