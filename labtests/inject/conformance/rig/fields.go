package rig

import "reflect"

// A few checks read one field of a message. They are left out for a Raft that has another name for it.

// Method returns the name of the RPC, such as "Raft.AppendEntries".
func (r *Request) Method() string { return r.method }

// TermField returns the field Term of the request's arguments, if they have one.
func (r *Request) TermField() (term int, known bool) {
	switch f := messageField(r.args, "Term"); {
	case f.CanInt():
		return int(f.Int()), true
	case f.CanUint():
		return int(f.Uint()), true
	}
	return 0, false
}

// MayBeAcknowledged reports whether the reply to a handled request can be the paper's, which has a term. A Raft
// that acknowledges in an RPC of its own replies without one.
func (r *Request) MayBeAcknowledged() bool { return r.hasNumberInReply }

// hasNumber reports whether a value may hold a number other than 0. It does not look into encoded bytes.
func hasNumber(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Invalid, reflect.Bool:
		return false
	case reflect.Pointer, reflect.Interface:
		return hasNumber(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() && hasNumber(v.Field(i)) {
				return true
			}
		}
		return false
	}
	return !v.IsZero()
}

// Reply is what the handler of an RPC replied.
type Reply struct{ value any }

// Granted returns the field VoteGranted or Granted of the reply, if it has one. An empty reply says nothing,
// because a Raft may send its vote in an RPC of its own.
func (r Reply) Granted() (granted, known bool) {
	f := messageField(r.value, "VoteGranted", "Granted")
	if f.Kind() != reflect.Bool || reflect.Indirect(reflect.ValueOf(r.value)).IsZero() {
		return false, false
	}
	return f.Bool(), true
}

func messageField(message any, names ...string) reflect.Value {
	v := reflect.Indirect(reflect.ValueOf(message))
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	for _, name := range names {
		if f, found := v.Type().FieldByName(name); found {
			value, _ := v.FieldByIndexErr(f.Index) // the zero Value if an embedded pointer is nil
			return value
		}
	}
	return reflect.Value{}
}
