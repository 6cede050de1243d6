package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	argumentsMax     = 1 << 20
	argumentOverhead = 8         // bytes that an argument counts beside its length
	commandMax       = 30 << 20  // bytes of a command or a transaction
	anonymousMax     = 16 << 10  // bytes of a command before authentication
	skipMax          = 512 << 20 // bytes of an argument that is skipped; a longer one closes the connection
	lineMax          = 4 << 10   // bytes of an inline command
)

// protocolError is invalid input, which closes the connection.
type protocolError string

func (e protocolError) Error() string { return string(e) }

// limitError is a command that exceeds a limit and was skipped. The connection stays usable.
type limitError string

func (e limitError) Error() string { return string(e) }

var errLargeArgument = limitError(fmt.Sprintf("a key or value exceeds the limit of %d MiB (%d bytes)", valueMax>>20, valueMax))

func sizeOf(commands [][][]byte) (n int) {
	for _, args := range commands {
		for _, arg := range args {
			n += len(arg) + argumentOverhead
		}
	}
	return n
}

// command reads an array of bulk strings or an inline command. The result may be empty.
func (c *connection) command() (args [][]byte, exceeded error) {
	line, err := c.line()
	if err != nil {
		return nil, err
	}
	if line[0] != '*' {
		return c.inline(bytes.TrimRight(line, "\r\n"))
	}
	c.hasSpoken = true
	count, ok := parseInteger(bytes.TrimSuffix(line[1:], []byte("\r\n")))
	if !ok || count >= 1<<31 {
		return nil, protocolError("invalid multibulk length")
	} else if count > argumentsMax {
		exceeded = limitError(fmt.Sprintf("the command exceeds the limit of %d arguments", argumentsMax))
	}
	args = make([][]byte, 0, min(max(count, 0), 8))
	for size := 0; count > 0; count-- {
		n, err := c.length()
		switch size += n + argumentOverhead; {
		case err != nil:
			return nil, err
		case !c.isAuthenticated && size > anonymousMax:
			return nil, protocolError(fmt.Sprintf("a command before AUTH exceeds the limit of %d KiB", anonymousMax>>10))
		case n > valueMax:
			exceeded = errLargeArgument
		case size > commandMax && exceeded == nil:
			exceeded = limitError(fmt.Sprintf("the command exceeds the limit of %d MiB", commandMax>>20))
		}
		arg, err := c.argument(n, exceeded == nil)
		if err != nil {
			return nil, err
		}
		if exceeded == nil {
			args = append(args, arg)
		}
	}
	return args, exceeded
}

// line reads a line, which is valid until the next read.
func (c *connection) line() ([]byte, error) {
	if first, err := c.in.Peek(1); err != nil {
		return nil, err
	} else if first[0] == 0x16 && !c.hasSpoken {
		return nil, protocolError("this port does not use TLS")
	}
	line, err := c.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) || len(line) > lineMax {
		return nil, protocolError(fmt.Sprintf("a line exceeds the limit of %d KiB", lineMax>>10))
	}
	return line, err
}

// length reads the header of a bulk string.
func (c *connection) length() (int, error) {
	line, err := c.line()
	if err != nil {
		return 0, err
	} else if line[0] != '$' {
		return 0, protocolError(fmt.Sprintf("expected '$', got '%c'", line[0]))
	}
	n, ok := parseInteger(bytes.TrimSuffix(line[1:], []byte("\r\n")))
	if !ok || n < 0 {
		return 0, protocolError("invalid bulk length")
	} else if n > skipMax {
		return 0, protocolError("invalid bulk length: " + errLargeArgument)
	}
	return int(n), nil
}

// capacityFor returns how much to allocate for a string of which a part has arrived. A length alone cannot
// make the server allocate much, and growing a long string copies only about a seventh of it.
func capacityFor(length, arrived int) int {
	const growth = 8
	for length > growth*arrived {
		length /= growth
	}
	return length
}

// argument reads or skips a bulk string. An incomplete string stays in the buffer, and so counts toward
// the next part of a pipeline. Taking it out would make room for a longer part, which times out sooner.
func (c *connection) argument(n int, keep bool) ([]byte, error) {
	arg := []byte{}
	for arrived := 0; arrived < n; {
		part, err := c.in.Peek(min(n-arrived, c.in.Size()))
		if err != nil {
			return nil, err
		}
		arrived += len(part)
		if keep {
			if arrived > cap(arg) {
				arg = append(make([]byte, 0, capacityFor(n, arrived)), arg...)
			}
			arg = append(arg, part...)
		}
		c.in.Discard(len(part))
	}
	if end, err := c.in.Peek(2); err != nil {
		return nil, err
	} else if string(end) != "\r\n" {
		return nil, protocolError("a string is longer than its length says")
	}
	c.in.Discard(2)
	return arg, nil
}

var httpLine = regexp.MustCompile(`^(?i:post\s|host:)|^[A-Z]+ \S+ [A-Z]+/\d\.\d$`)

// inline parses a typed command. It rejects other protocols, whose later lines could be valid
// commands: a web page can make a browser send them.
func (c *connection) inline(line []byte) ([][]byte, error) {
	args, ok := splitInline(line)
	switch {
	case !ok:
		return nil, protocolError("unbalanced quotes in request")
	case len(args) == 0:
		return nil, nil
	case lookup(args[0]) == nil && !c.hasSpoken, httpLine.Match(line) && (!c.hasSpoken || lookup(args[0]) == nil):
		return nil, protocolError(fmt.Sprintf("unknown command %.32q: this port speaks the Redis protocol", line))
	}
	c.hasSpoken = true
	return args, nil
}

// splitInline splits a line into words, with the quotes and escapes of Redis.
func splitInline(line []byte) (args [][]byte, ok bool) {
	const spaces = " \t\r\n"
	isSpace := func(b byte) bool { return slices.Contains([]byte(spaces), b) }
	for line = bytes.TrimLeft(line, spaces); len(line) > 0; line = bytes.TrimLeft(line, spaces) {
		arg, quote := []byte{}, byte(0)
		for len(line) > 0 && (quote != 0 || !isSpace(line[0])) {
			b := line[0]
			line = line[1:]
			switch {
			case quote == 0 && (b == '"' || b == '\''):
				quote = b
				continue
			case quote != 0 && b == quote:
				if quote = 0; len(line) > 0 && !isSpace(line[0]) {
					return nil, false
				}
				continue
			case b == '\\' && len(line) > 0 && (quote == '"' || quote == '\'' && line[0] == quote):
				b, line = line[0], line[1:]
				if at := strings.IndexByte("nrtba", b); at >= 0 {
					b = "\n\r\t\b\a"[at]
				} else if n, err := strconv.ParseUint(string(line[:min(2, len(line))]), 16, 8); b == 'x' && len(line) > 1 && err == nil {
					b, line = byte(n), line[2:]
				}
			}
			arg = append(arg, b)
		}
		if quote != 0 {
			return nil, false
		}
		args = append(args, arg)
	}
	return args, true
}
