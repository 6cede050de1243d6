package lines

import (
	"cmp"
	"hash/maphash"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// node is a copy of a value in a service's state. A zero, empty or missing value has the hash 0, because
// gob does not distinguish them.
type node struct {
	label    string // ".field" or "[key]"
	field    string // "Type.field", if it is one
	text     string // of a leaf
	hash     uint64
	children []*node
}

var (
	hashSeed = maphash.MakeSeed()
	// servicePackage matches the last element of the import path of a package that is built on Raft.
	servicePackage = regexp.MustCompile(`^(kv(raft|srv)|shard|rsm|lock|rpc$)`)
	ofService      = map[reflect.Type]bool{}
)

// isData reports whether a struct type is the service's own, and not Raft's, a clerk, or a library's.
func isData(t reflect.Type) bool {
	is, known := ofService[t]
	if !known {
		is = t.Name() == "" || t.Name() != "Clerk" && servicePackage.MatchString(path.Base(t.PkgPath()))
		ofService[t] = is
	}
	return is
}

// maxDepth ends a walk through values that refer to each other.
const maxDepth = 8

// walker copies values.
type walker struct {
	nodes    int
	channels bool // it has seen one, so the value is for goroutines that wait
	owners   []uintptr
}

func (w *walker) walk(v reflect.Value, depth int) *node {
	w.nodes++
	n := &node{}
	add := func(label, field string, v reflect.Value) {
		if child := w.walk(v, depth+1); child.hash != 0 {
			child.label, child.field = label, field
			n.children = append(n.children, child)
			mixed := (maphash.String(hashSeed, label) ^ child.hash) * 0x9e3779b97f4a7c15
			n.hash += mixed ^ mixed>>29
		}
	}
	switch kind := v.Kind(); {
	case !v.IsValid() || depth > maxDepth:
	case kind == reflect.Chan:
		w.channels = true
	case v.IsZero(), kind == reflect.Pointer && slices.Contains(w.owners, v.Pointer()):
	case kind == reflect.Pointer, kind == reflect.Interface:
		return w.walk(v.Elem(), depth+1)
	case kind == reflect.String:
		n.text, n.hash = plainText(v), maphash.String(hashSeed, v.String())
	case kind == reflect.Struct && isData(v.Type()):
		for _, f := range fieldsOf(v.Type()) {
			add(f.label, f.field, v.Field(f.index))
		}
	case kind == reflect.Map:
		isSet := v.Type().Elem().Size() == 0
		for each := v.MapRange(); each.Next(); {
			if label := keyLabel(each.Key()); isSet {
				add(label, "", reflect.ValueOf(true))
			} else {
				add(label, "", each.Value())
			}
		}
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8: // encoded maps differ in their order
	case plainText(v) != "":
		n.text = plainText(v)
		n.hash = maphash.String(hashSeed, n.text)
	case kind == reflect.Slice, kind == reflect.Array:
		for i := range v.Len() {
			add("["+strconv.Itoa(i)+"]", "", v.Index(i))
		}
	}
	return n
}

func keyLabel(key reflect.Value) string {
	if key.Kind() == reflect.String {
		return "[" + strconv.Quote(key.String()) + "]"
	}
	return "[" + cmp.Or(plainText(key), new(walker).walk(key, 0).String()) + "]"
}

type structField struct {
	index        int
	label, field string
}

var structFields = map[reflect.Type][]structField{}

func fieldsOf(t reflect.Type) []structField {
	if structFields[t] == nil {
		for i := range t.NumField() {
			name := t.Field(i).Name
			structFields[t] = append(structFields[t], structField{i, "." + name, t.Name() + "." + name})
		}
	}
	return structFields[t]
}

// String shows the first few parts of a value.
func (n *node) String() string {
	if n.hash == 0 {
		return "nothing"
	}
	if n.children == nil {
		return n.text
	}
	var parts []string
	for _, child := range n.sorted() {
		if len(strings.Join(parts, " ")) > 70 {
			parts = append(parts, "…")
			break
		}
		parts = append(parts, strings.Trim(child.label, ".[]")+":"+child.String())
	}
	return "{" + strings.Join(parts, " ") + "}"
}

func compareLabels(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) }

// sorted returns the fields of a struct in their order, and other children by label.
func (n *node) sorted() []*node {
	if len(n.children) == 0 || n.children[0].field != "" {
		return n.children
	}
	children := slices.Clone(n.children)
	slices.SortFunc(children, func(a, b *node) int { return compareLabels(a.label, b.label) })
	return children
}

// changed returns the pairs of children that differ between two values. A missing child is an empty node.
func changed(one, other *node) (pairs [][2]*node) {
	rest := map[string]*node{}
	for _, child := range other.children {
		rest[child.label] = child
	}
	for _, a := range one.children {
		if b := cmp.Or(rest[a.label], &node{label: a.label, field: a.field}); a.hash != b.hash {
			pairs = append(pairs, [2]*node{a, b})
		}
		delete(rest, a.label)
	}
	for _, b := range rest {
		pairs = append(pairs, [2]*node{{label: b.label, field: b.field}, b})
	}
	slices.SortFunc(pairs, func(a, b [2]*node) int { return compareLabels(a[0].label, b[0].label) })
	return pairs
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) (keys []K) {
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// difference is the first place at which two values differ.
type difference struct {
	path, one, other string
	fields           []string // that the path goes through
	missing          bool     // one side lacks an element that is not stored under a string
}

// compare finds the first difference. With replicated, it leaves out the fields that are written outside the log.
func compare(path string, one, other *node, replicated bool) (d difference, found bool) {
	absent := one.hash == 0 || other.hash == 0
	if one.children == nil && other.children == nil || absent && strings.HasSuffix(path, "]") {
		return difference{path: path, one: one.String(), other: other.String(), missing: absent && strings.HasSuffix(path, "]") && !strings.HasSuffix(path, `"]`)}, true
	}
	for _, pair := range changed(one, other) {
		a, b := pair[0], pair[1]
		if replicated && unreplicated[a.field] {
			continue
		}
		if d, found = compare(path+a.label, a, b, replicated); found {
			d.fields = append(d.fields, a.field)
			return d, true
		}
	}
	return d, false
}
