package hook

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// commandText formats a command like %+v, but shows the data that gob would carry. It
// follows pointers, ignores a struct's String method, and leaves out unexported and empty
// fields. labrun explain finds a client's request in the log by the key and value in this text.
func commandText(command any) string {
	var text strings.Builder
	writeValue(&text, reflect.ValueOf(command), 0)
	return shorten(text.String())
}

func writeValue(text *strings.Builder, v reflect.Value, depth int) {
	if text.Len() > maxText || depth > deepest {
		return
	}
	switch v.Kind() {
	case reflect.Invalid:
		text.WriteString("<nil>")
	case reflect.Pointer, reflect.Interface:
		writeValue(text, v.Elem(), depth+1)
	case reflect.Struct:
		writeStruct(text, v, depth)
	case reflect.Slice, reflect.Array:
		writeList(text, v, depth)
	case reflect.Map:
		var entries []string
		for each := v.MapRange(); each.Next(); {
			var entry strings.Builder
			writeValue(&entry, each.Key(), depth+1)
			entry.WriteByte(':')
			writeValue(&entry, each.Value(), depth+1)
			entries = append(entries, entry.String())
		}
		slices.Sort(entries)
		text.WriteString("map[" + strings.Join(entries, " ") + "]")
	default:
		fmt.Fprint(text, v)
	}
}

func writeStruct(text *strings.Builder, v reflect.Value, depth int) {
	if t, ok := timeOf(v); ok {
		text.WriteString(t.UTC().Format("15:04:05.000000"))
		return
	}
	text.WriteByte('{')
	separator := ""
	for i := range v.NumField() {
		if field := v.Type().Field(i); field.IsExported() && !omitted(v.Field(i)) {
			text.WriteString(separator + field.Name + ":")
			writeValue(text, v.Field(i), depth+1)
			separator = " "
		}
	}
	text.WriteByte('}')
}

// omitted reports whether a struct field is left out. Numbers are kept even if they are 0.
func omitted(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return true
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.String, reflect.Pointer, reflect.Interface, reflect.Struct, reflect.Array:
		return v.IsZero()
	}
	return false
}

func writeList(text *strings.Builder, v reflect.Value, depth int) {
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		if data := v.Bytes(); utf8.Valid(data) && !bytes.ContainsFunc(data, unicode.IsControl) {
			text.Write(data)
		} else {
			fmt.Fprintf(text, "(%d bytes)", len(data))
		}
		return
	}
	text.WriteByte('[')
	for i := 0; i < v.Len() && text.Len() <= maxText; i++ {
		if i > 0 {
			text.WriteByte(' ')
		}
		writeValue(text, v.Index(i), depth+1)
	}
	text.WriteByte(']')
}
