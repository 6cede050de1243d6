package script

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	lua "github.com/yuin/gopher-lua"
)

// The kinds of tokens have the names that cjson shows. A malformed token has its problem as its kind.
const (
	objectBegin = "T_OBJ_BEGIN"
	objectEnd   = "T_OBJ_END"
	arrayBegin  = "T_ARR_BEGIN"
	arrayEnd    = "T_ARR_END"
	colon       = "T_COLON"
	comma       = "T_COMMA"
	stringToken = "T_STRING"
	endOfText   = "T_END"
)

var (
	punctuation = [256]string{'{': objectBegin, '}': objectEnd, '[': arrayBegin, ']': arrayEnd, ':': colon, ',': comma, 0: endOfText}
	unescaped   = [256]string{'"': `"`, '\\': `\`, '/': "/", 'b': "\b", 'f': "\f", 'n': "\n", 'r': "\r", 't': "\t"}
)

type token struct {
	kind  string
	start int
	value lua.LValue // nil unless the token is a whole value
}

type jsonDecoder struct {
	call
	input string
	next  int
}

func decodeJSON(c call) int {
	if c.count() != 1 {
		return c.badArgument(1, "expected 1 argument")
	}
	d := jsonDecoder{call: c, input: c.text(1)}
	if len(d.input) >= 2 && strings.Contains(d.input[:2], "\x00") {
		return c.fail("JSON parser does not support UTF-16 or UTF-32")
	}
	value := d.decode(d.scan(), 1)
	d.expect(d.scan(), endOfText, "the end")
	return c.returns(value)
}

func (d *jsonDecoder) expect(t token, kind, description string) {
	if t.kind != kind {
		d.fail("Expected %s but found %s at character %d", description, t.kind, t.start+1)
	}
}

func (d *jsonDecoder) decode(first token, depth int) lua.LValue {
	if first.value != nil {
		return first.value
	}
	end, separator := objectEnd, "comma or object end"
	if first.kind != objectBegin {
		d.expect(first, arrayBegin, "value")
		end, separator = arrayEnd, "comma or array end"
	}
	if depth > nestingMax {
		d.fail("Found too many nested data structures (%d) at character %d", depth, d.next)
	}
	table, t := d.newTable(0), d.scan()
	if t.kind == end {
		return table
	}
	for index := 1; ; index++ {
		var key lua.LValue = lua.LNumber(index)
		if end == objectEnd {
			d.expect(t, stringToken, "object key string")
			d.expect(d.scan(), colon, "colon")
			key, t = t.value, d.scan()
		}
		d.store(table, key, d.decode(t, depth+1))
		if t = d.scan(); t.kind == end {
			return table
		}
		d.expect(t, comma, separator)
		t = d.scan()
	}
}

// peek returns 0 at the end.
func (d *jsonDecoder) peek(offset int) byte {
	if d.next+offset >= len(d.input) {
		return 0
	}
	return d.input[d.next+offset]
}

func (d *jsonDecoder) scan() token {
	d.step()
	rest := strings.TrimLeft(d.input[d.next:], " \t\n\r")
	d.next = len(d.input) - len(rest)
	start, first := d.next, d.peek(0)
	take := func(kind string, length int, value lua.LValue) token {
		d.next = min(start+length, len(d.input))
		return token{kind, start, value}
	}
	switch {
	case punctuation[first] != "":
		return take(punctuation[first], 1, nil)
	case first == '"':
		return d.scanString()
	case strings.HasPrefix(rest, "true"):
		return take("T_BOOLEAN", 4, lua.LTrue)
	case strings.HasPrefix(rest, "false"):
		return take("T_BOOLEAN", 5, lua.LFalse)
	case strings.HasPrefix(rest, "null"):
		return take("T_NULL", 4, d.null)
	}
	word := strings.ToLower(rest[:min(len(rest), 3)])
	if isDigit(first) || first == '-' || first == '+' || word == "inf" || word == "nan" {
		numeral := rest[:min(len(rest), 2*numeralMax)]
		if end := strings.IndexAny(numeral, ",]}"); end >= 0 { // the conversion copies its input
			numeral = numeral[:end]
		}
		if x, length := d.parsePrefix(numeral, 10); length > 0 {
			return take("T_NUMBER", length, lua.LNumber(x))
		}
		return take("invalid number", 0, nil)
	}
	return take("invalid token", 0, nil)
}

func (d *jsonDecoder) scanString() token {
	start, result := d.next, buffer{machine: d.Machine}
	for d.next++; ; {
		rest := d.input[d.next:]
		length := strings.IndexAny(rest, "\"\\\x00")
		if length < 0 {
			length = len(rest)
		}
		result.add(rest[:length])
		d.next += length
		switch {
		case d.peek(0) == 0:
			return token{kind: "unexpected end of string", start: d.next}
		case d.peek(0) == '"':
			d.next++
			return token{stringToken, start, result.value()}
		case d.peek(1) == 'u':
			r, width := unicodeEscape(d.input[d.next:])
			if width == 0 {
				return token{kind: "invalid unicode escape code", start: d.next}
			}
			result.add(string(r))
			d.next += width
		case unescaped[d.peek(1)] == "":
			return token{kind: "invalid escape code", start: d.next}
		default:
			result.add(unescaped[d.peek(1)])
			d.next += 2
		}
	}
}

// unicodeEscape reads \uXXXX, or a surrogate pair of them. The width is 0 if they are invalid.
func unicodeEscape(s string) (r rune, width int) {
	first, ok := codeUnit(s)
	if !ok {
		return 0, 0
	} else if !utf16.IsSurrogate(first) {
		return first, 6
	}
	second, _ := codeUnit(s[6:])
	if r = utf16.DecodeRune(first, second); r == utf8.RuneError {
		return 0, 0
	}
	return r, 12
}

func codeUnit(s string) (rune, bool) {
	if len(s) < 6 || s[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(s[2:6], 16, 16)
	return rune(n), err == nil
}
