package main

import (
	"bufio"
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/redcon"
)

// reply is a reply before it is encoded as RESP2 or RESP3. It refers to values instead of copying them.
type reply struct {
	kind   byte // the RESP3 type, or one of the kinds below
	number int64
	data   []byte
	items  []reply
}

const (
	nullArray    = 'n'
	encodedArray = 'e' // data is an array in RESP2, which takes far less memory than its items
	encodedReply = 'r' // data is a reply in the client's protocol
	alreadySent  = 's' // the command has written its reply itself
)

var (
	replyOK   = status("OK")
	null      = reply{kind: '_'}
	aborted   = reply{kind: nullArray}
	badSyntax = failure("ERR syntax error")
	badNumber = failure("ERR value is not an integer or out of range")
)

func status(s string) reply        { return reply{kind: '+', data: []byte(s)} }
func integer(n int64) reply        { return reply{kind: ':', number: n} }
func bulk(data []byte) reply       { return reply{kind: '$', data: data} }
func text(s string) reply          { return bulk([]byte(s)) }
func verbatim(s string) reply      { return reply{kind: '=', data: []byte(s)} }
func array(items ...reply) reply   { return reply{kind: '*', items: items} }
func set(items ...reply) reply     { return reply{kind: '~', items: items} }
func mapping(pairs ...reply) reply { return reply{kind: '%', items: pairs} }

func boolean(b bool) reply {
	if b {
		return integer(1)
	}
	return integer(0)
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

func failure(format string, args ...any) reply {
	return reply{kind: '-', data: []byte(oneLine.Replace(fmt.Sprintf(format, args...)))}
}

func (r reply) isError() bool { return r.kind == '-' }

// write encodes a reply. The next Flush of w reports errors.
func (r reply) write(w *bufio.Writer, resp3 bool) {
	header := func(kind byte, n int64) {
		w.Write(append(strconv.AppendInt(append(w.AvailableBuffer(), kind), n, 10), '\r', '\n'))
	}
	switch r.kind {
	case alreadySent:
	case encodedReply:
		w.Write(r.data)
	case encodedArray:
		parseReply(r.data).write(w, resp3)
	case ':':
		header(':', r.number)
	case '_', nullArray:
		if resp3 {
			w.WriteString("_\r\n")
		} else if r.kind == '_' {
			header('$', -1)
		} else {
			header('*', -1)
		}
	case '*', '~', '%':
		if !resp3 {
			header('*', int64(len(r.items)))
		} else if r.kind == '%' {
			header('%', int64(len(r.items)/2))
		} else {
			header(r.kind, int64(len(r.items)))
		}
		for _, item := range r.items {
			item.write(w, resp3)
		}
	default:
		if r.kind == '=' && resp3 {
			header('=', int64(len(r.data)+4))
			w.WriteString("txt:")
		} else if r.kind == '=' || r.kind == '$' {
			header('$', int64(len(r.data)))
		} else {
			w.WriteByte(r.kind)
		}
		w.Write(r.data)
		w.WriteString("\r\n")
	}
}

// size is a lower bound of the encoded size.
func (r reply) size() int {
	n := 3 + len(r.data)
	for _, item := range r.items {
		n += item.size()
	}
	return n
}

// resp2 is the form in which snapshots hold the replies of ONCE.
func (r reply) resp2() []byte {
	var encoded bytes.Buffer
	w := bufio.NewWriterSize(&encoded, 64)
	r.write(w, false)
	w.Flush()
	return encoded.Bytes()
}

// sharedReply is parseReply for a reply that many commands may return. It allocates nothing.
func sharedReply(encoded []byte) reply {
	if bytes.HasPrefix(encoded, []byte("*")) {
		return reply{kind: encodedArray, data: encoded}
	}
	return parseReply(encoded)
}

// parseReply is the inverse of resp2.
func parseReply(encoded []byte) reply {
	_, r := redcon.ReadNextRESP(encoded)
	switch {
	case r.Type == redcon.Integer:
		return integer(r.Int())
	case r.Type == redcon.Bulk && encoded[1] == '-':
		return null
	case r.Type == redcon.Array:
		list := array()
		r.ForEach(func(item redcon.RESP) bool {
			list.items = append(list.items, parseReply(item.Raw))
			return true
		})
		return list
	}
	return reply{kind: byte(r.Type), data: r.Data}
}
