package hook

import (
	"fmt"
	"hash/fnv"
	"reflect"
	"time"
)

// deepest is how far digest follows a command, which has no end if it leads to itself.
const deepest = 50

// digest is the same for a command on the server that was given it and on those that
// decoded it: gob carries exported fields alone, follows pointers, and takes what is zero or
// empty for what is not there. That is 0 here.
func digest(v reflect.Value, depth int) uint64 {
	if !v.IsValid() || v.IsZero() || depth > deepest {
		return 0
	}
	if t, ok := timeOf(v); ok {
		return of(t.UnixNano())
	}
	sum := uint64(0)
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return digest(v.Elem(), depth+1)
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return 0
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				sum += in(i, digest(v.Field(i), depth+1))
			}
		}
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 && v.Len() > 0 {
			return of(fmt.Sprint(v))
		}
		for i := range v.Len() {
			sum += in(i, digest(v.Index(i), depth+1))
		}
		return in(v.Len(), sum+uint64(v.Len()))
	case reflect.Map:
		for each := v.MapRange(); each.Next(); {
			sum += in(digest(each.Key(), depth+1), 1+digest(each.Value(), depth+1))
		}
	default:
		return of(fmt.Sprint(v))
	}
	return sum
}

// timeOf is a time without what only its own process knows.
func timeOf(v reflect.Value) (time.Time, bool) {
	if v.Type() != reflect.TypeFor[time.Time]() || !v.CanInterface() {
		return time.Time{}, false
	}
	return v.Interface().(time.Time), true
}

// in is the digest of something at a place; 0 of nothing.
func in(place any, digest uint64) uint64 {
	if digest == 0 {
		return 0
	}
	return of(fmt.Sprint(place, " ", digest))
}

func of(value any) uint64 {
	hash := fnv.New64a()
	fmt.Fprint(hash, value)
	return hash.Sum64()
}
