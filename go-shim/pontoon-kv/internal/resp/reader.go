// Package resp reads replies in RESP2 from a source that may send anything. Client libraries allocate whatever
// a length announces. This reader checks each length, count and line first, and holds at most one line.
package resp

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
)

// The limits of every reply.
const (
	LineMax     = 1 << 20  // bytes of a status or an error, which may quote an argument
	StringMax   = 16 << 20 // bytes of a bulk string, which may be a value
	ElementsMax = 1 << 32  // of an array, which may list every key
	DepthMax    = 8        // arrays within each other; CLUSTER SLOTS has 4
)

// Unlimited is the size of a reply that has only the limits above.
const Unlimited = math.MaxInt64

// Kind is the first byte of a reply.
type Kind byte

// The kinds of RESP2. A null is a Bulk or an Array without text.
const (
	Status  Kind = '+'
	Failure Kind = '-'
	Integer Kind = ':'
	Bulk    Kind = '$'
	Array   Kind = '*'
)

// tlsAlert is the first byte that a port with TLS may send to a client without it.
const tlsAlert = 0x15

// ErrInvalid is matched by the error for a reply that is malformed or exceeds a limit.
var ErrInvalid = errors.New("invalid reply")

// Error is a reply of the kind Failure. The connection stays usable after it, and after no other error.
type Error string

func (e Error) Error() string { return string(e) }

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Reader reads the replies of one connection.
type Reader struct {
	in         *bufio.Reader
	size, left int64 // the limit of the current reply, and what remains of it
}

// NewReader returns a Reader that buffers source.
func NewReader(source io.Reader) *Reader { return &Reader{in: bufio.NewReaderSize(source, 16<<10)} }

// Copy reads a reply of at most size bytes, and writes it as text while it arrives. The elements of an array are on
// separate lines.
func (r *Reader) Copy(to io.Writer, size int64) (Kind, error) {
	r.size, r.left = size, size
	return r.copyValue(to, 0)
}

func (r *Reader) copyValue(to io.Writer, depth int) (Kind, error) {
	kind, line, err := r.header()
	switch {
	case err != nil:
		return 0, err
	case kind == Failure && depth == 0:
		return kind, Error(line)
	case kind == Failure, kind == Status:
		_, err = to.Write(line)
		return kind, err
	}
	number, err := strconv.ParseInt(string(line), 10, 64)
	switch {
	case err != nil, strconv.FormatInt(number, 10) != string(line):
		return kind, invalid("%.32q is not a number", line)
	case kind == Integer:
		_, err = to.Write(line)
		return kind, err
	case number == -1: // null
		return kind, nil
	case number < 0:
		return kind, invalid("the length %d is negative", number)
	case kind == Bulk:
		return kind, r.copyString(to, number)
	}
	return kind, r.copyArray(to, number, depth+1)
}

// header reads a value's kind and the rest of its line. It rejects another protocol at its first byte.
func (r *Reader) header() (Kind, []byte, error) {
	first, err := r.in.Peek(1)
	if err != nil {
		return 0, nil, err
	}
	switch kind := Kind(first[0]); kind {
	case Status, Failure, Integer, Bulk, Array:
		line, err := r.line()
		if err != nil {
			return 0, nil, err
		}
		return kind, line[1:], nil
	case tlsAlert:
		return 0, nil, errors.New("the port uses TLS")
	}
	arrived, _ := r.in.Peek(r.in.Buffered()) // cannot fail
	return 0, nil, invalid("%.32q is not RESP2", arrived)
}

// line reads a line without its ending. It checks the limits whenever bytes arrive.
func (r *Reader) line() (line []byte, err error) {
	for !bytes.HasSuffix(line, []byte("\n")) {
		if _, err := r.in.Peek(1); err != nil {
			return nil, err
		}
		part, _ := r.in.Peek(r.in.Buffered()) // cannot fail
		if end := bytes.IndexByte(part, '\n'); end >= 0 {
			part = part[:end+1]
		}
		if len(line)+len(part) > LineMax {
			return nil, invalid("a line exceeds the limit of %d MiB", LineMax>>20)
		}
		if err := r.take(int64(len(part))); err != nil {
			return nil, err
		}
		line = append(line, part...)
		r.in.Discard(len(part))
	}
	line, isComplete := bytes.CutSuffix(line, []byte("\r\n"))
	if !isComplete {
		return nil, invalid("the line %.32q does not end with CRLF", line)
	}
	return line, nil
}

// take counts bytes toward the size of the reply.
func (r *Reader) take(bytes int64) error {
	if bytes > r.left {
		return invalid("it exceeds the limit of %d bytes", r.size)
	}
	r.left -= bytes
	return nil
}

func (r *Reader) copyString(to io.Writer, length int64) error {
	if length > StringMax {
		return invalid("a string of %d bytes exceeds the limit of %d MiB", length, StringMax>>20)
	}
	if err := r.take(length + 2); err != nil {
		return err
	}
	for rest := int(length); rest > 0; {
		part, err := r.in.Peek(min(rest, r.in.Size()))
		if err != nil {
			return err
		}
		if _, err := to.Write(part); err != nil {
			return err
		}
		r.in.Discard(len(part))
		rest -= len(part)
	}
	end, err := r.in.Peek(2)
	if err != nil {
		return err
	}
	if string(end) != "\r\n" {
		return invalid("a string is longer than its length says")
	}
	r.in.Discard(2)
	return nil
}

func (r *Reader) copyArray(to io.Writer, count int64, depth int) error {
	const shortestElement = int64(len("+\r\n"))
	switch {
	case depth > DepthMax:
		return invalid("arrays are nested more than %d deep", DepthMax)
	case count > ElementsMax:
		return invalid("an array of %d elements exceeds the limit of %d", count, int64(ElementsMax))
	case count*shortestElement > r.left:
		return invalid("an array of %d elements exceeds the limit of %d bytes", count, r.size)
	}
	for i := range count {
		if i > 0 {
			if _, err := io.WriteString(to, "\n"); err != nil {
				return err
			}
		}
		if _, err := r.copyValue(to, depth); err != nil {
			return err
		}
	}
	return nil
}
