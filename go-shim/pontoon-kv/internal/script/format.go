package script

import (
	"math"
	"strconv"
	"strings"
)

const digits = "0123456789"

// directive is a part of a format, such as %-5.2f.
type directive struct {
	flags            string
	width, precision int // the precision is -1 if there is none
	verb             byte
}

// format is string.format.
func format(c call) int {
	result, rest := buffer{machine: c.Machine}, c.text(1)
	for n := 2; ; {
		literal, after, found := strings.Cut(rest, "%")
		result.add(literal)
		if !found {
			return c.returns(result.value())
		}
		if rest, found = strings.CutPrefix(after, "%"); found {
			result.add("%")
			continue
		}
		if n > c.count() {
			return c.badArgument(n, "no value")
		}
		var d directive
		d, rest = c.parseDirective(after)
		if d.verb == 'q' {
			addQuoted(&result, c.text(n), luaEscapes)
		} else {
			result.add(c.formatArgument(d, n))
		}
		n++
	}
}

// cutRun splits s after its leading bytes from a set.
func cutRun(s, set string) (run, rest string) {
	rest = strings.TrimLeft(s, set)
	return s[:len(s)-len(rest)], rest
}

func (c call) parseDirective(s string) (d directive, rest string) {
	if d.flags, s = cutRun(s, "-+ #0"); len(d.flags) > 5 {
		c.fail("invalid format (repeated flags)")
	}
	number := func() int {
		var run string
		if run, s = cutRun(s, digits); len(run) > 2 {
			c.fail("invalid format (width or precision too long)")
		}
		n, _ := strconv.Atoi(run) // 0 if it is empty
		return n
	}
	d.width, d.precision = number(), -1
	if strings.HasPrefix(s, ".") {
		s = s[1:]
		d.precision = number()
	}
	if s == "" {
		c.fail("invalid option '%%' to 'format'")
	}
	d.verb = s[0]
	return d, s[1:]
}

func (c call) formatArgument(d directive, n int) string {
	switch d.verb {
	case 'c':
		code := truncate(c.number(n))
		if code != int64(int32(code)) {
			code = 0 // the low byte of x86-64's result for an overflow
		}
		return beforeZero(d.pad(string([]byte{byte(code)})))
	case 'd', 'i':
		return printInteger(d.layout("ll"), truncate(c.number(n)))
	case 'o', 'u', 'x', 'X':
		return printInteger(d.layout("ll"), unsigned(c.number(n)))
	case 'e', 'E', 'f', 'g', 'G':
		return printFloat(d.layout(""), c.number(n))
	case 's':
		s := c.text(n)
		if d.precision < 0 && len(s) >= 100 { // Lua copies a long string whole, and passes any other to C
			return s
		}
		s = beforeZero(s)
		if d.precision >= 0 {
			s = s[:min(len(s), d.precision)]
		}
		return d.pad(s)
	}
	c.fail("invalid option '%%%c' to 'format'", d.verb)
	return ""
}

// unsigned returns the bits of C's conversion to unsigned long on x86-64.
func unsigned(x float64) int64 {
	if x >= 1<<63 {
		return truncate(x-(1<<63)) ^ math.MinInt64
	}
	return truncate(x)
}

// layout returns the directive for C's printf.
func (d directive) layout(modifier string) string {
	layout := "%" + d.flags
	if d.width > 0 {
		layout += strconv.Itoa(d.width)
	}
	if d.precision >= 0 {
		layout += "." + strconv.Itoa(d.precision)
	}
	return layout + modifier + string(rune(d.verb))
}

// pad counts bytes, where package fmt would count characters.
func (d directive) pad(s string) string {
	padding := strings.Repeat(" ", max(d.width-len(s), 0))
	if strings.Contains(d.flags, "-") {
		return s + padding
	}
	return padding + s
}

// escapes has the replacement for each byte that needs one within quotes.
type escapes [256]string

var luaEscapes = &escapes{'"': `\"`, '\\': `\\`, '\n': "\\\n", '\r': `\r`, 0: `\000`}

func addQuoted(to *buffer, s string, replacements *escapes) {
	to.add(`"`)
	start := 0
	for i := range len(s) {
		if replacement := replacements[s[i]]; replacement != "" {
			to.add(s[start:i])
			to.add(replacement)
			start = i + 1
		}
	}
	to.add(s[start:])
	to.add(`"`)
}
