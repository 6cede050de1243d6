package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

const (
	capturesMax = 32
	noMatch     = -1
	// A capture has one of these lengths until it is closed, or if it is "()".
	openCapture     = -1
	positionCapture = -2
)

type capture struct{ start, length int }

// matcher matches a Lua pattern by backtracking, and looks at the clock as it does.
type matcher struct {
	call
	subject, pattern string
	isAnchored       bool
	captures         []capture
	depth            int
}

func (c call) newMatcher() *matcher {
	return &matcher{call: c, subject: c.text(1), pattern: beforeZero(c.text(2))}
}

func (m *matcher) readAnchor() { m.pattern, m.isAnchored = strings.CutPrefix(m.pattern, "^") }

// search returns the first match that starts at from or later. The end is noMatch if there is none.
func (m *matcher) search(from int) (start, end int) {
	for start = from; start <= len(m.subject); start++ {
		m.captures, m.depth = m.captures[:0], 0
		if end = m.match(start, m.pattern); end != noMatch || m.isAnchored {
			return start, end
		}
	}
	return start, noMatch
}

// match returns the end of a match of pattern at position i.
func (m *matcher) match(i int, pattern string) int {
	m.depth++
	if m.depth > nestingMax {
		m.abort(errPattern)
	}
	for i != noMatch && pattern != "" {
		m.step()
		i, pattern = m.matchItem(i, pattern)
	}
	m.depth--
	return i
}

// matchItem consumes the first item of a pattern. An item that may backtrack consumes the whole pattern.
func (m *matcher) matchItem(i int, pattern string) (end int, rest string) {
	switch {
	case strings.HasPrefix(pattern, "()"):
		return m.open(capture{i, positionCapture}, pattern[2:]), ""
	case pattern[0] == '(':
		return m.open(capture{i, openCapture}, pattern[1:]), ""
	case pattern[0] == ')':
		return m.close(i, pattern[1:]), ""
	case pattern == "$":
		return endIf(i == len(m.subject), i), ""
	case strings.HasPrefix(pattern, "%b"):
		return m.balanced(i, pattern[2:])
	case strings.HasPrefix(pattern, "%f"):
		return m.frontier(i, pattern[2:])
	case len(pattern) > 1 && pattern[0] == '%' && isDigit(pattern[1]):
		return m.backReference(i, int(pattern[1])-'1'), pattern[2:]
	}
	class, rest := m.cutClass(pattern)
	if rest != "" {
		switch rest[0] {
		case '*':
			return m.longest(i, class, 0, len(m.subject), rest[1:]), ""
		case '+':
			return m.longest(i, class, 1, len(m.subject), rest[1:]), ""
		case '?':
			return m.longest(i, class, 0, 1, rest[1:]), ""
		case '-':
			return m.shortest(i, class, rest[1:]), ""
		}
	}
	return endIf(m.hasAt(i, class), i+1), rest
}

func endIf(isMatch bool, end int) int {
	if isMatch {
		return end
	}
	return noMatch
}

func (m *matcher) longest(i int, class string, least, most int, rest string) int {
	count := 0
	for count < most && m.hasAt(i+count, class) {
		count++
	}
	for ; count >= least; count-- {
		if end := m.match(i+count, rest); end != noMatch {
			return end
		}
	}
	return noMatch
}

func (m *matcher) shortest(i int, class, rest string) int {
	for ; ; i++ {
		if end := m.match(i, rest); end != noMatch || !m.hasAt(i, class) {
			return end
		}
	}
}

func (m *matcher) open(c capture, rest string) int {
	if len(m.captures) == capturesMax {
		m.fail("too many captures")
	}
	m.captures = append(m.captures, c)
	end := m.match(c.start, rest)
	if end == noMatch {
		m.captures = m.captures[:len(m.captures)-1]
	}
	return end
}

func (m *matcher) close(i int, rest string) int {
	n := len(m.captures) - 1
	for n >= 0 && m.captures[n].length != openCapture {
		n--
	}
	if n < 0 {
		m.fail("invalid pattern capture")
	}
	m.captures[n].length = i - m.captures[n].start
	end := m.match(i, rest)
	if end == noMatch {
		m.captures[n].length = openCapture
	}
	return end
}

func (m *matcher) backReference(i, n int) int {
	if n < 0 || n >= len(m.captures) || m.captures[n].length == openCapture {
		m.fail("invalid capture index")
	}
	c := m.captures[n]
	return endIf(c.length >= 0 && strings.HasPrefix(m.subject[i:], m.subject[c.start:c.start+c.length]), i+c.length)
}

func (m *matcher) balanced(i int, pattern string) (end int, rest string) {
	if len(pattern) < 2 {
		m.fail("unbalanced pattern")
	}
	if !strings.HasPrefix(m.subject[i:], pattern[:1]) {
		return noMatch, ""
	}
	for level := 1; level > 0; {
		m.step()
		i++
		switch {
		case i == len(m.subject):
			return noMatch, ""
		case m.subject[i] == pattern[1]:
			level--
		case m.subject[i] == pattern[0]:
			level++
		}
	}
	return i + 1, pattern[2:]
}

func (m *matcher) frontier(i int, pattern string) (end int, rest string) {
	if !strings.HasPrefix(pattern, "[") {
		m.fail("missing '[' after '%%f' in pattern")
	}
	set, rest := m.cutClass(pattern)
	var before, after byte
	if i > 0 {
		before = m.subject[i-1]
	}
	if i < len(m.subject) {
		after = m.subject[i]
	}
	return endIf(!isInSet(before, set) && isInSet(after, set), i), rest
}

// cutClass splits a pattern after the description of one byte.
func (m *matcher) cutClass(pattern string) (class, rest string) {
	switch {
	case pattern == "%":
		m.fail("malformed pattern (ends with '%%')")
	case pattern[0] == '%':
		return pattern[:2], pattern[2:]
	case pattern[0] != '[':
		return pattern[:1], pattern[1:]
	}
	first := 1
	if strings.HasPrefix(pattern, "[^") {
		first = 2
	}
	for i := first; i < len(pattern); i++ {
		if pattern[i] == '%' {
			i++
		} else if pattern[i] == ']' && i > first {
			return pattern[:i+1], pattern[i+1:]
		}
	}
	m.fail("malformed pattern (missing ']')")
	return "", ""
}

func (m *matcher) hasAt(i int, class string) bool {
	m.step()
	switch {
	case i >= len(m.subject):
		return false
	case class[0] == '%':
		return isInClass(m.subject[i], class[1])
	case class[0] == '[':
		return isInSet(m.subject[i], class)
	}
	return class == "." || class[0] == m.subject[i]
}

// isInSet takes a set with its brackets.
func isInSet(b byte, set string) bool {
	items, isNegated := strings.CutPrefix(set[1:len(set)-1], "^")
	for items != "" {
		width, isMember := 1, items[0] == b
		if items[0] == '%' && len(items) > 1 {
			width, isMember = 2, isInClass(b, items[1])
		} else if len(items) > 2 && items[1] == '-' {
			width, isMember = 3, items[0] <= b && b <= items[2]
		}
		if isMember {
			return !isNegated
		}
		items = items[width:]
	}
	return isNegated
}

func isDigit(b byte) bool  { return '0' <= b && b <= '9' }
func isLower(b byte) bool  { return 'a' <= b && b <= 'z' }
func isUpper(b byte) bool  { return 'A' <= b && b <= 'Z' }
func isLetter(b byte) bool { return isLower(b) || isUpper(b) }

var classes = [256]func(b byte) bool{
	'a': isLetter, 'd': isDigit, 'l': isLower, 'u': isUpper,
	'c': func(b byte) bool { return b < ' ' || b == 127 },
	'p': func(b byte) bool { return ' ' < b && b < 127 && !isLetter(b) && !isDigit(b) },
	's': func(b byte) bool { return strings.IndexByte(spaces, b) >= 0 },
	'w': func(b byte) bool { return isLetter(b) || isDigit(b) },
	'x': func(b byte) bool { return strings.IndexByte(digits+"abcdefABCDEF", b) >= 0 },
	'z': func(b byte) bool { return b == 0 },
}

// isInClass takes the byte after a percent sign.
func isInClass(b, name byte) bool {
	if has := classes[name|0x20]; has != nil && isLetter(name) {
		return has(b) != isUpper(name)
	}
	return b == name
}

// captured returns a capture. The first is the whole match if the pattern has none.
func (m *matcher) captured(n, start, end int) lua.LValue {
	if n == 0 && len(m.captures) == 0 {
		return m.substringValue(m.subject[start:end])
	} else if n >= len(m.captures) {
		m.fail("invalid capture index")
	}
	c := m.captures[n]
	switch c.length {
	case openCapture:
		m.fail("unfinished capture")
	case positionCapture:
		return lua.LNumber(c.start + 1)
	}
	return m.substringValue(m.subject[c.start : c.start+c.length])
}

func (m *matcher) allCaptured(start, end int) []lua.LValue {
	values := make([]lua.LValue, max(len(m.captures), 1))
	for n := range values {
		values[n] = m.captured(n, start, end)
	}
	return values
}
