package cluster_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"testing"
	"time"

	"pontoon.dev/go-shim/transport"
)

// fixedPeer replies with the same bytes to every request.
type fixedPeer []byte

func (p fixedPeer) Handle([]byte) ([]byte, error) { return append([]byte(nil), p...), nil }

func (fixedPeer) OpenSnapshot(string, int64) (io.ReadCloser, error) { return nil, os.ErrNotExist }

// FuzzControlMessages gives a new server a peer that replies with one text, and sends it another as a request.
func FuzzControlMessages(f *testing.F) {
	f.Add([]byte(`{"From":"b:7001","To":"a:7001","Inviter":"b:7001"}`),
		[]byte(`{"ID":7,"Cluster":9,"Address":"b:7001","Leader":"b:7001","Peers":["a:7001"],"Failure":"x","Causes":[1]}`))
	f.Add([]byte(`{"From":"b:7001","To":"a:7001","CallBack":true,"Cluster":9,"Join":7,"MemberAddress":"b:7001,b:6379"}`),
		[]byte(`{"ID":7,"Address":"b:7001","IsEmpty":true}`))
	f.Add([]byte(`{"Remove":7,"Caller":1}`), []byte(`[[`))
	f.Fuzz(func(t *testing.T, request, status []byte) {
		run(t, "ab", func(s *site) {
			listener, err := s.network.Listen(address("b"))
			s.must(err)
			peer, err := transport.Listen(transport.Options{ID: 7, Listener: listener, InsecurePlainText: true, Logger: slog.New(slog.DiscardHandler)})
			s.must(err)
			defer peer.Close()
			control := peer.Group(0)
			control.Serve(fixedPeer(status))
			s.start("a")
			s.servers["a"].Init(s.ctx()) // the peer's status may forbid it

			replies := make(chan []byte, 1)
			control.SetAddress(0, address("a"))
			control.Send(0, request, func(reply []byte, _ error) { replies <- reply })
			select {
			case reply := <-replies:
				if len(reply) > 0 && !json.Valid(reply) {
					s.Errorf("the reply is %q", reply)
				}
			case <-time.After(time.Minute):
				s.Error("the server has not replied")
			}
		})
	})
}
