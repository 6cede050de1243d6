package transport_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"pontoon.dev/go-shim/internal/buffers"
)

// keeper is a peer that keeps its requests.
type keeper struct {
	mirror
	requests chan []byte
}

func (k keeper) Handle(request []byte) ([]byte, error) {
	k.requests <- request
	return request, nil
}

func TestPeerAndSenderMayKeepLongMessages(t *testing.T) {
	const least, most = buffers.BytesMin, buffers.BytesMax
	lengths := []int{least - 1, least, least, least + 1, 2 * least, most, most + 1, 4*most + 1, most}
	config, peer := certificates(t), keeper{requests: make(chan []byte, len(lengths))}
	one, two := listen(t, 1, config("ours1"), io.Discard), listen(t, 2, config("ours2"), io.Discard)
	two.Serve(peer)
	one.SetAddress(2, two.Address())
	random := rand.NewChaCha8([32]byte{})
	var sent, replies [][]byte
	for _, length := range lengths {
		body := make([]byte, length)
		random.Read(body)
		reply, err := request(one, 2, body)
		if err != nil {
			t.Fatal(err)
		}
		sent, replies = append(sent, body), append(replies, reply)
	}
	for i, body := range sent {
		if !bytes.Equal(<-peer.requests, body) || !bytes.Equal(replies[i], body) {
			t.Errorf("request %d of %d bytes, or its reply, has changed", i, len(body))
		}
	}
}
