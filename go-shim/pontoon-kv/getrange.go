package main

import "slices"

// The log never has GETRANGE, because a server of release 0.2.0 exits at a command that it does not know. An entry
// has GET in its place, and the leader cuts the range out of that reply.

func isGetRange(args [][]byte) bool { return lookup(args[0]).name == "getrange" }

func (d view) getrange(args [][]byte) reply { return cutRange(d.bulk(args[1]).data, args) }

// cutRange returns the reply to a GETRANGE for the value of its key.
func cutRange(data []byte, args [][]byte) reply {
	first, isFirstValid := parseInteger(args[2])
	last, isLastValid := parseInteger(args[3])
	if !isFirstValid || !isLastValid {
		return badNumber
	}
	if first < 0 && first > last {
		return text("")
	}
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

// withoutGetRange returns the commands for an entry.
func withoutGetRange(group [][][]byte) [][][]byte {
	if !slices.ContainsFunc(group, isGetRange) {
		return group
	}
	logged := slices.Clone(group)
	for i, args := range group {
		if isGetRange(args) {
			logged[i] = [][]byte{[]byte("get"), args[1]}
		}
	}
	return logged
}

// cutRanges turns the replies to withoutGetRange(group) into the replies to group.
func cutRanges(group [][][]byte, replies []reply) {
	for i, args := range group {
		if isGetRange(args) {
			replies[i] = cutRange(replies[i].data, args)
		}
	}
}
