package main

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/redcon"
	"pontoon.dev/go-shim/internal/wire"
)

// v1 executes entries of version 1: the leader's wall clock as a varint, then the commands. Logs of
// release 0.1.0 depend on every detail, including the mistakes and the error texts. Do not fix it.
type v1 struct{ *database }

// replyMaxV1 is the size of the replies after which an entry's other commands are not executed.
const replyMaxV1 = 64 << 20

func (d v1) apply(r *wire.Reader) (replies []reply) {
	wall := int64(r.Uvarint())
	d.now, d.latest = d.at(wall), wall
	var args [][]byte
	for size := 0; len(r.B) > 0 && !r.Bad && size < replyMaxV1; {
		args = nextCommand(r, args)
		encoded := d.run(args)
		replies, size = append(replies, parseReply(encoded)), size+len(encoded)
	}
	d.sweep(len(replies))
	return replies
}

func (d v1) run(args [][]byte) []byte {
	c, err := findV1(args)
	if err != nil {
		return failed(err)
	}
	if c.name != "once" {
		return c.run(d, args)
	}
	request, err := number(args[2])
	if err != nil {
		return failed(err)
	}
	return d.runOnce(args[1], request, func() reply { return parseReply(d.run(args[3:])) }).resp2()
}

// commandV1 is one of Redis' commands on keys.
type commandV1 struct {
	name     string
	min, max int // arguments, the name included; max 0: any number
	run      func(d v1, args [][]byte) []byte
}

// commandsV1 has each command by its name in lower case.
var commandsV1 = map[string]commandV1{}

func init() {
	for _, c := range []commandV1{
		{"get", 2, 2, func(d v1, args [][]byte) []byte { return d.bulk(nil, args[1]) }},
		{"mget", 2, 0, mgetV1},
		{"exists", 2, 0, func(d v1, args [][]byte) []byte { return d.count(args[1:], false) }},
		{"ttl", 2, 2, ttlV1},
		{"set", 3, 0, setV1},
		{"append", 3, 3, appendToV1},
		{"del", 2, 0, func(d v1, args [][]byte) []byte { return d.count(args[1:], true) }},
		{"incr", 2, 2, func(d v1, args [][]byte) []byte { return d.add(args[1], 1) }},
		{"decr", 2, 2, func(d v1, args [][]byte) []byte { return d.add(args[1], -1) }},
		{"incrby", 3, 3, incrByV1},
		{"once", 4, 0, nil},
	} {
		commandsV1[c.name] = c
	}
}

var (
	errSyntax = errors.New("syntax error")
	errNumber = errors.New("value is not an integer or out of range")
)

// findV1 returns the command that the arguments are for.
func findV1(args [][]byte) (commandV1, error) {
	if len(args) == 0 {
		return commandV1{}, errSyntax
	}
	c, ok := commandsV1[strings.ToLower(string(args[0]))]
	if !ok {
		return c, fmt.Errorf("unknown command %.64q", args[0])
	}
	if len(args) < c.min || c.max > 0 && len(args) > c.max {
		return c, fmt.Errorf("wrong number of arguments for %q", c.name)
	}
	if c.name != "once" {
		return c, nil
	}
	if bytes.EqualFold(args[3], args[0]) || len(args[1]) > onceReplyMax {
		return c, errors.New("once takes a client's short name, a number, and another command")
	}
	_, err := findV1(args[3:])
	return c, err
}

func failed(err error) []byte { return redcon.AppendError(nil, "ERR "+err.Error()) }

func number(arg []byte) (int64, error) {
	n, err := strconv.ParseInt(string(arg), 10, 64)
	if err != nil {
		return 0, errNumber
	}
	return n, nil
}

// bulk appends a key's value to a reply.
func (d v1) bulk(reply, key []byte) []byte {
	if v, ok := d.get(key); ok {
		return redcon.AppendBulk(reply, v.data)
	}
	return redcon.AppendNull(reply)
}

func mgetV1(d v1, args [][]byte) []byte {
	reply := redcon.AppendArray(nil, len(args)-1)
	for _, key := range args[1:] {
		if reply = d.bulk(reply, key); len(reply) > replyMaxV1 {
			return failed(errors.New("the reply is too large: ask for fewer keys"))
		}
	}
	return reply
}

// count replies how many of the keys there are, and removes them if remove is set.
func (d v1) count(keys [][]byte, remove bool) []byte {
	n := int64(0)
	for _, key := range keys {
		if _, ok := d.get(key); ok {
			n++
			if remove {
				d.remove(key)
			}
		}
	}
	return redcon.AppendInt(nil, n)
}

func ttlV1(d v1, args [][]byte) []byte {
	v, ok := d.get(args[1])
	switch {
	case !ok:
		return redcon.AppendInt(nil, -2)
	case v.expires == 0:
		return redcon.AppendInt(nil, -1)
	}
	return redcon.AppendInt(nil, (v.expires-d.now+999)/1000)
}

// setV1 is SET key value [NX | XX] [GET] [EX seconds | PX milliseconds | KEEPTTL].
func setV1(d v1, args [][]byte) []byte {
	var before value
	var exists bool
	if len(args) > 3 { // the options ask for it
		before, exists = d.get(args[1])
	}
	v := value{data: append([]byte{}, args[2]...)}
	ok, get := true, false
	for i := 3; i < len(args); i++ {
		switch option := strings.ToUpper(string(args[i])); option {
		case "NX":
			ok = ok && !exists
		case "XX":
			ok = ok && exists
		case "GET":
			get = true
		case "KEEPTTL":
			v.expires = before.expires
		case "EX", "PX":
			i++
			if i == len(args) {
				return failed(errSyntax)
			}
			n, err := number(args[i])
			if err != nil || n <= 0 || n > 1<<50 {
				return failed(errors.New("invalid expire time in 'set' command"))
			}
			if option == "EX" {
				n *= 1000
			}
			v.expires = d.now + n
		default:
			return failed(errSyntax)
		}
	}
	if ok {
		d.put(args[1], v)
	}
	switch {
	case get && exists:
		return redcon.AppendBulk(nil, before.data)
	case get || !ok:
		return redcon.AppendNull(nil)
	}
	return redcon.AppendOK(nil)
}

func appendToV1(d v1, args [][]byte) []byte {
	v, _ := d.get(args[1])
	if len(v.data)+len(args[2]) > valueMax {
		return failed(errors.New("string exceeds maximum allowed size"))
	}
	v.data = append(bytes.Clone(v.data), args[2]...)
	if v.data == nil {
		v.data = []byte{}
	}
	d.put(args[1], v)
	return redcon.AppendInt(nil, int64(len(v.data)))
}

func incrByV1(d v1, args [][]byte) []byte {
	n, err := number(args[2])
	if err != nil {
		return failed(err)
	}
	return d.add(args[1], n)
}

func (d v1) add(key []byte, n int64) []byte {
	v, ok := d.get(key)
	before := int64(0)
	if ok {
		var err error
		if before, err = number(v.data); err != nil {
			return failed(err)
		}
	}
	sum := before + n
	if (sum > before) != (n > 0) && n != 0 {
		return failed(errors.New("increment or decrement would overflow"))
	}
	d.put(key, value{strconv.AppendInt(nil, sum, 10), v.expires})
	return redcon.AppendInt(nil, sum)
}
