package service

import (
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"time"
)

// Single is an unreplicated key/value server that executes every Put and Append exactly once. To
// detect duplicates it remembers each client's latest write, in about 50 bytes. It stores nothing
// for a Get.
type Single struct {
	mu      sync.Mutex
	values  map[string]*value
	clients map[uint64]write
}

// value is that of a key since its latest Put. It only grows, so what it was before
// an Append is always a part of it, and need not be kept to be sent again.
type value struct{ bytes []byte }

// write is a client's latest.
type write struct {
	serial uint64
	value  *value // to which it has appended; nil for a Put
	before int    // the length of the value before
}

// NewSingle returns a server without any keys.
func NewSingle() *Single {
	return &Single{values: map[string]*value{}, clients: map[uint64]write{}}
}

// What a request is for; its first byte. The client, the serial number of the write
// and the length of the key follow, then key and value.
const (
	singleGet byte = iota
	singlePut
	singleAppend
)

// singleHead is the length of what comes before the key.
const singleHead = 1 + 8 + 8 + 8

// Do is the handler of all RPCs from clients. The reply to a Get is the value, and the reply to an
// Append is the previous value. The reply shares memory with the stored value and must not be
// modified. A malformed request gets an empty reply.
func (s *Single) Do(request []byte, reply *[]byte) {
	if len(request) < singleHead || binary.LittleEndian.Uint64(request[17:]) > uint64(len(request)-singleHead) {
		return
	}
	client, serial := binary.LittleEndian.Uint64(request[1:]), binary.LittleEndian.Uint64(request[9:])
	length, rest := binary.LittleEndian.Uint64(request[17:]), request[singleHead:]
	key, added := string(rest[:length]), rest[length:]

	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.values[key]
	if v == nil {
		v = &value{}
	}
	answer := write{serial, v, len(v.bytes)}
	if request[0] != singleGet {
		if latest := s.clients[client]; latest.serial == serial {
			answer = latest // it was executed, and the answer lost
		} else {
			if request[0] == singlePut {
				v, answer.value = &value{}, nil
			}
			v.bytes = append(v.bytes, added...)
			s.values[key], s.clients[client] = v, answer
		}
	}
	if answer.value != nil {
		*reply = answer.value.bytes[:answer.before:answer.before]
	}
}

// SingleClient is a client of a Single. It is not safe for concurrent use.
type SingleClient struct {
	end interface {
		Call(method string, args, reply any) bool
	}
	id     uint64
	serial uint64 // of its latest write
}

// NewSingleClient returns a client that calls the server through a labrpc.ClientEnd.
func NewSingleClient(end interface {
	Call(method string, args, reply any) bool
}) *SingleClient {
	return &SingleClient{end: end, id: rand.Uint64()}
}

// do repeats a request until it is answered.
func (c *SingleClient) do(what byte, key, value string) string {
	const pause = 5 * time.Millisecond
	request := make([]byte, 0, singleHead+len(key)+len(value))
	request = binary.LittleEndian.AppendUint64(append(request, what), c.id)
	request = binary.LittleEndian.AppendUint64(request, c.serial)
	request = binary.LittleEndian.AppendUint64(request, uint64(len(key)))
	request = append(append(request, key...), value...)
	var reply []byte
	for !c.end.Call("Single.Do", request, &reply) {
		time.Sleep(pause)
	}
	return string(reply)
}

// Get returns the value of key, "" if there is none.
func (c *SingleClient) Get(key string) string { return c.do(singleGet, key, "") }

// Put sets the value of key.
func (c *SingleClient) Put(key, value string) {
	c.serial++
	c.do(singlePut, key, value)
}

// Append appends value to the value of key, and returns the previous value.
func (c *SingleClient) Append(key, value string) string {
	c.serial++
	return c.do(singleAppend, key, value)
}
