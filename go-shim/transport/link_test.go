package transport

import (
	"context"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// link is a network path to one server, in memory and in virtual time. It is that server's listener.
type link struct {
	accepted chan net.Conn
	closed   chan struct{}
	dials    atomic.Int32
	// dropUpTo makes connections 1 to dropUpTo lose all bytes without an error.
	dropUpTo atomic.Int32
	// bytesPerSecond limits the way to the server; 0 is no limit. Writers do not wait for it
	// until bufferBytes are in flight, as with a socket.
	bytesPerSecond, bufferBytes int
	// alter may change the bytes that pass in either direction.
	alter func(toServer bool, b []byte)
}

func (l *link) Addr() net.Addr { return &net.TCPAddr{} }
func (l *link) Close() error   { close(l.closed); return nil }

func (l *link) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *link) connect(context.Context, string, string) (net.Conn, error) {
	number := l.dials.Add(1)
	client, clientSide := net.Pipe()
	server, serverSide := net.Pipe()
	go l.relay(number, clientSide, serverSide, true)
	go l.relay(number, serverSide, clientSide, false)
	l.accepted <- server
	return client, nil
}

func (l *link) relay(number int32, from, to net.Conn, toServer bool) {
	const packetBytes = 16 << 10
	packets := make(chan []byte, max(l.bufferBytes/packetBytes, 64))
	go func() {
		defer to.Close()
		for packet := range packets {
			if toServer && l.bytesPerSecond > 0 {
				time.Sleep(time.Duration(len(packet)) * time.Second / time.Duration(l.bytesPerSecond))
			}
			if l.alter != nil {
				l.alter(toServer, packet)
			}
			if number > l.dropUpTo.Load() {
				to.Write(packet)
			}
		}
	}()
	defer close(packets)
	for buffer := make([]byte, packetBytes); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		packets <- append([]byte{}, buffer[:n]...)
	}
}

// handlerFunc is a Peer without snapshots.
type handlerFunc func(request []byte) ([]byte, error)

func (h handlerFunc) Handle(request []byte) ([]byte, error) { return h(request) }

func (handlerFunc) OpenSnapshot(string, int64) (io.ReadCloser, error) { return nil, ErrNoSnapshot }

func echo(request []byte) ([]byte, error) { return request, nil }

// listenOn starts a server that is reached through l. It uses plain text unless options say otherwise.
func listenOn(t *testing.T, l *link, options Options) *TCP {
	t.Helper()
	l.accepted, l.closed = make(chan net.Conn, 16), make(chan struct{})
	options.Listener, options.InsecurePlainText = l, options.PeerTLS == nil && options.TLSDir == ""
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	server, err := Listen(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Close()
		time.Sleep(time.Minute) // the relays deliver what is in flight
	})
	return server
}

// connectTo returns a group of client that reaches server id through l.
func connectTo(client *TCP, l *link, id uint64) *Group {
	client.connect = l.connect
	group := client.Group(1)
	group.SetAddress(id, "link")
	return group
}

// linkedPair returns server 1's way to server 2, which replies with handler.
func linkedPair(t *testing.T, l *link, handler handlerFunc) *Group {
	listenOn(t, l, Options{ID: 2}).Group(1).Serve(handler)
	return connectTo(listenOn(t, &link{}, Options{ID: 1}), l, 2)
}

type outcome struct {
	reply []byte
	err   error
}

// sendTo2 sends a request to server 2.
func sendTo2(from *Group, request []byte) <-chan outcome {
	result := make(chan outcome, 1)
	from.Send(2, request, func(reply []byte, err error) { result <- outcome{reply, err} })
	return result
}
