package lines

import (
	"reflect"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// constant is an integer constant of the student's that is named like a role.
type constant struct {
	name, typ string // typ is "" if the type is predeclared
	value     int64
}

var roleConstants []constant

// Role registers an integer constant of the student's code that is named like a Raft role, such as
// Leader, so that the trace can show roles by name. The arguments are the constant's name, the name
// of its type ("" for a predeclared type such as int), and its value. Role reports whether source
// lines are being recorded. It has a result so that it can be called at package level, as in var _
// = lines.Role(...).
func Role(name, typ string, value int64) bool {
	roleConstants = append(roleConstants, constant{name, typ, value})
	return on
}

// roleFields has the names of the fields that the student's code uses with such a constant.
var roleFields = map[string]bool{}

// RoleField registers the name of a struct field that probably holds the server's role. The labrun
// tool inserts a call for each field that the student's code uses together with a role constant
// such as Leader (see [Role]). RoleField reports whether source lines are being recorded.
func RoleField(name string) bool {
	roleFields[name] = true
	return on
}

// roleRank is higher the likelier a field with a fitting name holds the role. It is 0 if the
// constants are used with other fields only.
func roleRank(name string, typ reflect.Type) int {
	switch {
	case roleFields[name] || slices.ContainsFunc(roleConstants, func(c constant) bool { return c.typ != "" && c.typ == typ.Name() }):
		return 4
	case len(roleFields) > 0:
		return 0
	case strings.HasSuffix(strings.ToLower(name), "role"):
		return 3
	case strings.HasSuffix(strings.ToLower(name), "state"):
		return 2
	}
	return 1
}

// roleName returns the name of the only constant that a role can equal, or "". A constant of the
// field's own type comes first.
func roleName(v value) string {
	for _, typ := range []string{v.typ.Name(), ""} {
		var names []string
		for _, c := range roleConstants {
			if c.value == v.number && (c.typ == typ || typ == "" && (c.typ == "" || v.typ.PkgPath() == "")) {
				names = append(names, c.name)
			}
		}
		if len(names) == 1 {
			return names[0]
		}
	}
	return ""
}

// roleOf returns the trace.Role that a name stands for, or -1.
func roleOf(name string) int64 {
	switch name = strings.ToLower(name); {
	case strings.Contains(name, "candidate") && strings.Contains(name, "pre"):
		return int64(trace.PreCandidate)
	case strings.Contains(name, "candidate"):
		return int64(trace.Candidate)
	case strings.Contains(name, "follow"):
		return int64(trace.Follower)
	case strings.Contains(name, "leader"):
		return int64(trace.Leader)
	}
	return -1
}
