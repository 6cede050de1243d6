package main

import (
	"math"
	"slices"
	"strconv"
)

func (d view) bulk(key []byte) reply {
	if v, ok := d.get(key); ok {
		return bulk(v.data)
	}
	return null
}

// store sets a key to an argument of a command.
func (d view) store(key, data []byte, expires int64) {
	if !fillsEntry(len(data), d.entryBytes) {
		data = owned(key, data)
	}
	d.put(key, value{slices.Clip(data), expires})
}

// fillsEntry reports whether a value may stay in the memory of its entry, which the state machine owns.
// The rest of the entry and Go's rounding to pages of 8 KiB then waste at most 4 %.
func fillsEntry(valueBytes, entryBytes int) bool {
	return valueBytes >= 256<<10 && entryBytes-valueBytes <= 1<<10
}

func (d view) mget(args [][]byte) reply {
	values := make([]reply, len(args)-1)
	for i, key := range args[1:] {
		values[i] = d.bulk(key)
	}
	return array(values...)
}

func (d view) getrange(args [][]byte) reply {
	first, isFirstValid := parseInteger(args[2])
	last, isLastValid := parseInteger(args[3])
	if !isFirstValid || !isLastValid {
		return badNumber
	}
	if first < 0 && first > last {
		return text("")
	}
	data := d.bulk(args[1]).data
	size := int64(len(data))
	if first < 0 {
		first = max(size+first, 0)
	}
	if last < 0 {
		last = max(size+last, 0)
	}
	last = min(last, size-1)
	if first > last {
		return text("")
	}
	return bulk(data[first : last+1])
}

func (d view) strlen(args [][]byte) reply { return integer(int64(len(d.bulk(args[1]).data))) }

// setOptions are the options of SET and GETEX.
type setOptions struct {
	condition string // "nx", "xx" or empty
	expiry    string // "ex", "keepttl", "persist" and so on, or empty
	amount    []byte
	get       bool
}

var expiryUnits = map[string]timeUnit{"ex": seconds, "px": milliseconds, "exat": unixSeconds, "pxat": unixMilliseconds}

// parseSetOptions rejects conflicting options. Like Redis, it allows an option to be repeated.
func parseSetOptions(args [][]byte, isSet bool) (o setOptions, ok bool) {
	for i := 0; i < len(args); i++ {
		word := lower(args[i])
		_, hasAmount := expiryUnits[word]
		switch {
		case isSet && word == "get":
			o.get = true
		case isSet && (word == "nx" || word == "xx") && (o.condition == "" || o.condition == word):
			o.condition = word
		case o.expiry != "" && o.expiry != word:
			return o, false
		case isSet && word == "keepttl", !isSet && word == "persist":
			o.expiry = word
		case hasAmount && i+1 < len(args):
			i++
			o.expiry, o.amount = word, args[i]
		default:
			return o, false
		}
	}
	return o, true
}

// expiryOf returns the expiry that the options give a key which expires at old.
func (d view) expiryOf(o setOptions, old int64, name []byte) (int64, reply) {
	if unit, ok := expiryUnits[o.expiry]; ok {
		return d.deadline(o.amount, unit, 1, name)
	}
	if o.expiry == "keepttl" {
		return old, reply{}
	}
	return 0, reply{}
}

func (d view) set(args [][]byte) reply {
	if len(args) == 3 {
		d.store(args[1], args[2], 0)
		return replyOK
	}
	o, ok := parseSetOptions(args[3:], true)
	if !ok {
		return badSyntax
	}
	old, exists := d.get(args[1])
	expires, problem := d.expiryOf(o, old.expires, args[0])
	if problem.isError() {
		return problem
	}
	isAllowed := o.condition == "" || (o.condition == "xx") == exists
	if isAllowed {
		d.store(args[1], args[2], expires)
	}
	switch {
	case o.get && exists:
		return bulk(old.data)
	case o.get || !isAllowed:
		return null
	}
	return replyOK
}

func setex(unit timeUnit) func(view, [][]byte) reply {
	return func(d view, args [][]byte) reply {
		expires, problem := d.deadline(args[2], unit, 1, args[0])
		if problem.isError() {
			return problem
		}
		d.store(args[1], args[3], expires)
		return replyOK
	}
}

func (d view) mset(args [][]byte) reply {
	if len(args)%2 == 0 {
		return badArity(lower(args[0]))
	}
	for i := 1; i < len(args); i += 2 {
		d.store(args[i], args[i+1], 0)
	}
	return replyOK
}

func (d view) msetnx(args [][]byte) reply {
	if len(args)%2 == 0 {
		return badArity(lower(args[0]))
	}
	for i := 1; i < len(args); i += 2 {
		if _, ok := d.get(args[i]); ok {
			return integer(0)
		}
	}
	d.mset(args)
	return integer(1)
}

func (d view) getset(args [][]byte) reply {
	old := d.bulk(args[1])
	d.store(args[1], args[2], 0)
	return old
}

func (d view) getdel(args [][]byte) reply {
	old := d.bulk(args[1])
	d.remove(args[1])
	return old
}

func (d view) getex(args [][]byte) reply {
	o, ok := parseSetOptions(args[2:], false)
	if !ok {
		return badSyntax
	}
	v, ok := d.get(args[1])
	if !ok {
		return null
	}
	expires, problem := d.expiryOf(o, v.expires, args[0])
	if problem.isError() {
		return problem
	}
	if expires != 0 || o.expiry == "persist" && v.expires != 0 {
		d.put(args[1], value{v.data, expires})
	}
	return bulk(v.data)
}

func (d view) append(args [][]byte) reply {
	v, _ := d.get(args[1])
	if len(v.data)+len(args[2]) > valueMax {
		return failure("ERR string exceeds maximum allowed size (%d MiB)", valueMax>>20)
	}
	// Only a large value has spare capacity, and no reply or snapshot refers to that part.
	v.data = append(v.data, args[2]...)
	d.put(args[1], v)
	return integer(int64(len(v.data)))
}

func increment(sign int64) func(view, [][]byte) reply {
	return func(d view, args [][]byte) reply {
		step, old, ok := int64(1), int64(0), true
		if len(args) > 2 {
			if step, ok = parseInteger(args[2]); !ok {
				return badNumber
			}
		}
		if sign < 0 && step == math.MinInt64 {
			return failure("ERR decrement would overflow")
		}
		v, exists := d.get(args[1])
		if exists {
			if old, ok = parseInteger(v.data); !ok {
				return badNumber
			}
		}
		sum := old + sign*step
		if (sum > old) != (sign*step > 0) {
			return failure("ERR increment or decrement would overflow")
		}
		d.put(args[1], value{strconv.AppendInt(nil, sum, 10), v.expires})
		return integer(sum)
	}
}
