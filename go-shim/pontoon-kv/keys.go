package main

import (
	"bytes"
	"math"
	"strconv"
)

func (d view) exists(args [][]byte) reply {
	count := integer(0)
	for _, key := range args[1:] {
		if _, ok := d.get(key); ok {
			count.number++
		}
	}
	return count
}

func (d view) del(args [][]byte) reply {
	count := integer(0)
	for _, key := range args[1:] {
		if d.remove(key) {
			count.number++
		}
	}
	return count
}

func (d view) typeOf(args [][]byte) reply {
	if _, ok := d.get(args[1]); ok {
		return status("string")
	}
	return status("none")
}

func rename(replaces bool) func(view, [][]byte) reply {
	return func(d view, args [][]byte) reply {
		v, ok := d.get(args[1])
		if !ok {
			return failure("ERR no such key")
		}
		_, isTaken := d.get(args[2])
		if !bytes.Equal(args[1], args[2]) && (replaces || !isTaken) {
			d.remove(args[1])
			d.put(args[2], v)
		}
		if replaces {
			return replyOK
		}
		return boolean(!isTaken)
	}
}

func hasFlushOptions(options [][]byte) bool {
	return len(options) == 0 || (len(options) == 1 && (lower(options[0]) == "sync" || lower(options[0]) == "async"))
}

func (d view) flush(args [][]byte) reply {
	if !hasFlushOptions(args[1:]) {
		return badSyntax
	}
	if d.draft != nil {
		d.draft.flush()
		return replyOK
	}
	d.touchWatchOfAll()
	for key := range d.watches {
		d.remove([]byte(key))
	}
	if d.keys.count > 0 {
		d.keys = d.keys.emptied()
	}
	return replyOK
}

// timeUnit says how a command gives or returns an expiry.
type timeUnit struct {
	scale      int64 // milliseconds
	isAbsolute bool
}

var (
	seconds, milliseconds         = timeUnit{1000, false}, timeUnit{1, false}
	unixSeconds, unixMilliseconds = timeUnit{1000, true}, timeUnit{1, true}
)

// deadline converts an amount of at least least to the database's clock.
func (d view) deadline(amount []byte, unit timeUnit, least int64, name []byte) (int64, reply) {
	n, ok := parseInteger(amount)
	if !ok {
		return 0, badNumber
	}
	if n < least || n > math.MaxInt64/unit.scale || n < math.MinInt64/unit.scale || !unit.isAbsolute && n*unit.scale > math.MaxInt64-d.now {
		return 0, failure("ERR invalid expire time in '%s' command", lower(name))
	}
	base := d.now
	if unit.isAbsolute {
		base -= d.latest // how far corrections have set the wall clock back
	}
	return max(1, base+min(n*unit.scale, math.MaxInt64-base)), reply{}
}

func expire(unit timeUnit) func(view, [][]byte) reply {
	return func(d view, args [][]byte) reply {
		has := map[string]bool{}
		for _, arg := range args[3:] {
			switch option := lower(arg); option {
			case "nx", "xx", "gt", "lt":
				has[option] = true
			default:
				return failure("ERR Unsupported option %.128s", arg)
			}
		}
		if has["nx"] && len(has) > 1 {
			return failure("ERR NX and XX, GT or LT options at the same time are not compatible")
		}
		if has["gt"] && has["lt"] {
			return failure("ERR GT and LT options at the same time are not compatible")
		}
		expires, problem := d.deadline(args[2], unit, math.MinInt64, args[0])
		if problem.isError() {
			return problem
		}
		v, ok := d.get(args[1])
		if v.expires == 0 {
			ok = ok && !has["xx"] && !has["gt"]
		} else {
			ok = !has["nx"] && (!has["gt"] || expires > v.expires) && (!has["lt"] || expires < v.expires)
		}
		if ok {
			d.put(args[1], value{v.data, expires})
		}
		return boolean(ok)
	}
}

func (d view) persist(args [][]byte) reply {
	v, _ := d.get(args[1])
	if v.expires != 0 {
		d.put(args[1], value{data: v.data})
	}
	return boolean(v.expires != 0)
}

func ttl(unit timeUnit) func(view, [][]byte) reply {
	return func(d view, args [][]byte) reply {
		v, ok := d.get(args[1])
		if !ok {
			return integer(-2)
		} else if v.expires == 0 {
			return integer(-1)
		}
		ms := v.expires - d.time
		if unit.isAbsolute {
			ms = v.expires - (d.now - d.latest)
		}
		return integer(int64((uint64(ms) + uint64(unit.scale/2)) / uint64(unit.scale)))
	}
}

// scanKeys returns matching keys and the next cursor. It judges expiry by the log's clock, so a
// server with a fast clock omits no key.
func (d view) scanKeys(cursor uint64, count int64, pattern []byte) (keys []reply, next uint64) {
	if d.draft != nil {
		return d.draft.scanKeys(cursor, count, pattern)
	}
	next = d.keys.scan(cursor, count, func(key []byte, v value) {
		if !v.hasExpired(d.now) && selects(pattern, key) {
			keys = append(keys, bulk(key))
		}
	})
	return keys, next
}

// selects reports whether KEYS lists a key for a pattern.
func selects(pattern, key []byte) bool {
	if len(key) == 0 {
		return len(pattern) == 0 || string(pattern) == "*"
	}
	return string(pattern) == "*" || matches(pattern, key)
}

// matching is KEYS.
func (d view) matching(args [][]byte) reply {
	keys, _ := d.scanKeys(0, math.MaxInt64, args[1])
	return array(keys...)
}

func (d view) scan(args [][]byte) reply {
	cursor, err := strconv.ParseUint(string(args[1]), 10, 64)
	if err != nil {
		return failure("ERR invalid cursor")
	}
	count, pattern, wantsStrings := int64(10), []byte("*"), true
	for options := args[2:]; len(options) > 0; options = options[2:] {
		if len(options) < 2 {
			return badSyntax
		}
		switch lower(options[0]) {
		case "count":
			var ok bool
			if count, ok = parseInteger(options[1]); !ok {
				return badNumber
			} else if count < 1 {
				return badSyntax
			}
		case "match":
			pattern = options[1]
		case "type":
			wantsStrings = lower(options[1]) == "string"
		default:
			return badSyntax
		}
	}
	if !wantsStrings {
		return array(text("0"), array())
	}
	keys, next := d.scanKeys(cursor, count, pattern)
	return array(text(strconv.FormatUint(next, 10)), array(keys...))
}

// matches implements Redis's patterns on bytes. Go's libraries treat slashes, classes or UTF-8 differently.
func matches(pattern, s []byte) bool {
	p, i, star, resume := 0, 0, -1, 0
	for i < len(s) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			star, resume = p, i
		} else if width, ok := matchesByte(pattern[p:], s[i]); ok {
			p, i = p+width, i+1
		} else if star >= 0 {
			resume++
			p, i = star, resume
		} else {
			return false
		}
	}
	return len(bytes.TrimLeft(pattern[p:], "*")) == 0
}

// matchesByte compares a byte with the first element of a pattern, and returns the element's length.
func matchesByte(p []byte, b byte) (width int, ok bool) {
	switch {
	case len(p) == 0:
		return 0, false
	case p[0] == '\\' && len(p) > 1:
		return 2, p[1] == b
	case p[0] != '[':
		return 1, p[0] == '?' || p[0] == b
	}
	i, isNegated := 1, len(p) > 1 && p[1] == '^'
	if isNegated {
		i++
	}
	for ; i < len(p) && p[i] != ']'; i++ {
		low, high := p[i], p[i]
		if p[i] == '\\' && i+1 < len(p) {
			low, high, i = p[i+1], p[i+1], i+1
		} else if i+2 < len(p) && p[i+1] == '-' {
			low, high, i = min(low, p[i+2]), max(low, p[i+2]), i+2
		}
		ok = ok || low <= b && b <= high
	}
	return min(i+1, len(p)), ok != isNegated
}
