package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// searchStart is the third argument of find and match, counted from 0.
func (m *matcher) searchStart() int {
	return min(max(absolute(m.integerOr(3, 1), len(m.subject))-1, 0), len(m.subject))
}

func find(c call) int {
	m := c.newMatcher()
	if lua.LVAsBool(c.arg(4)) || !strings.ContainsAny(m.pattern, "^$*+?.([%-") {
		return m.findPlain(c.text(2))
	}
	m.readAnchor()
	start, end := m.search(m.searchStart())
	if end == noMatch {
		return c.returns(lua.LNil)
	}
	var captures []lua.LValue
	if len(m.captures) > 0 {
		captures = m.allCaptured(start, end)
	}
	return c.returns(lua.LNumber(start+1), lua.LNumber(end)) + c.returns(captures...)
}

// findPlain searches only for a short prefix at once, because strings.Index can take quadratic time for a long text.
func (m *matcher) findPlain(text string) int {
	prefix := text[:min(len(text), 16)]
	for start := m.searchStart(); ; start++ {
		m.step()
		offset := strings.Index(m.subject[start:], prefix)
		if offset < 0 {
			return m.returns(lua.LNil)
		}
		start += offset
		if strings.HasPrefix(m.subject[start:], text) {
			return m.returns(lua.LNumber(start+1), lua.LNumber(start+len(text)))
		}
	}
}

func match(c call) int {
	m := c.newMatcher()
	m.readAnchor()
	start, end := m.search(m.searchStart())
	if end == noMatch {
		return c.returns(lua.LNil)
	}
	return c.returns(m.allCaptured(start, end)...)
}

func gmatch(c call) int {
	c.charge(tableCost)
	subject, pattern, from := c.text(1), beforeZero(c.text(2)), 0
	iterator := c.function("gmatch", func(c call) int {
		m := &matcher{call: c, subject: subject, pattern: pattern}
		start, end := m.search(from)
		if end == noMatch {
			return 0
		}
		from = max(end, start+1)
		return c.returns(m.allCaptured(start, end)...)
	})
	return c.returns(holding(iterator, c.arg(1), c.arg(2)))
}

func gsub(c call) int {
	m := c.newMatcher()
	m.readAnchor()
	most := c.intOr(4, len(m.subject)+1)
	if m.isAnchored {
		most = min(most, 1)
	}
	switch c.arg(3).Type() {
	case lua.LTString, lua.LTNumber, lua.LTTable, lua.LTFunction:
	default:
		return c.badArgument(3, "string/function/table expected")
	}
	result, copied, count := buffer{machine: c.Machine}, 0, 0
	for from := 0; count < most; count++ {
		start, end := m.search(from)
		if end == noMatch {
			break
		}
		result.add(m.subject[copied:start])
		m.addReplacement(&result, start, end)
		copied, from = end, max(end, start+1)
	}
	result.add(m.subject[copied:])
	return c.returns(result.value(), lua.LNumber(count))
}

func (m *matcher) addReplacement(to *buffer, start, end int) {
	var value lua.LValue
	pending := *m.pending
	switch with := m.arg(3).(type) {
	case *lua.LFunction:
		value = m.invoke(with, m.allCaptured(start, end)...)
	case *lua.LTable:
		value = m.thread.GetTable(with, m.captured(0, start, end))
	default:
		m.addTemplate(to, m.text(3), start, end)
		return
	}
	*m.pending = pending // the captures are garbage
	text, ok := toText(value)
	if lua.LVIsFalse(value) {
		text = m.subject[start:end]
	} else if !ok {
		m.fail("invalid replacement value (a %s)", value.Type())
	}
	to.add(text)
}

func (m *matcher) addTemplate(to *buffer, template string, start, end int) {
	for {
		literal, rest, found := strings.Cut(template, "%")
		to.add(literal)
		switch {
		case !found:
			return
		case rest == "":
			to.add("\x00") // as in Lua 5.1
			return
		case rest[0] == '0':
			to.add(m.subject[start:end])
		case isDigit(rest[0]):
			pending := *m.pending
			text := describe(m.captured(int(rest[0]-'1'), start, end))
			*m.pending = pending // the capture is garbage
			to.add(text)
		default:
			to.add(rest[:1])
		}
		template = rest[1:]
	}
}
