package script

/*
#cgo LDFLAGS: -lm
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static size_t read_float(const char *s, double *x) { char *end; *x = strtod(s, &end); return end - s; }
static size_t read_unsigned(const char *s, int base, double *x) { char *end; *x = strtoull(s, &end, base); return end - s; }
static int print_float(char *to, size_t size, const char *layout, double x) { return snprintf(to, size, layout, x); }
static int print_integer(char *to, size_t size, const char *layout, long long n) { return snprintf(to, size, layout, n); }
*/
import "C"

import "unsafe"

// Lua leaves these functions to the C library. Go's round differently, and accept or print other forms of numbers.

var unaryMath = map[string]func(float64) float64{
	"exp":   func(x float64) float64 { return float64(C.exp(C.double(x))) },
	"log":   func(x float64) float64 { return float64(C.log(C.double(x))) },
	"log10": func(x float64) float64 { return float64(C.log10(C.double(x))) },
	"sin":   func(x float64) float64 { return float64(C.sin(C.double(x))) },
	"cos":   func(x float64) float64 { return float64(C.cos(C.double(x))) },
	"tan":   func(x float64) float64 { return float64(C.tan(C.double(x))) },
	"asin":  func(x float64) float64 { return float64(C.asin(C.double(x))) },
	"acos":  func(x float64) float64 { return float64(C.acos(C.double(x))) },
	"atan":  func(x float64) float64 { return float64(C.atan(C.double(x))) },
	"sinh":  func(x float64) float64 { return float64(C.sinh(C.double(x))) },
	"cosh":  func(x float64) float64 { return float64(C.cosh(C.double(x))) },
	"tanh":  func(x float64) float64 { return float64(C.tanh(C.double(x))) },
}

func pow(a, b float64) float64   { return float64(C.pow(C.double(a), C.double(b))) }
func fmod(a, b float64) float64  { return float64(C.fmod(C.double(a), C.double(b))) }
func atan2(a, b float64) float64 { return float64(C.atan2(C.double(a), C.double(b))) }

func modf(x float64) (whole, fraction float64) {
	var integral C.double
	fraction = float64(C.modf(C.double(x), &integral))
	return float64(integral), fraction
}

func cString(s string) *C.char { return (*C.char)(unsafe.Pointer(unsafe.StringData(s + "\x00"))) }

// readNumber converts the start of s, and returns how many bytes it has used. As in Lua, only base 10 has fractions.
func readNumber(s string, base int) (x float64, length int) {
	var result C.double
	if base == 10 {
		length = int(C.read_float(cString(s), &result))
	} else {
		length = int(C.read_unsigned(cString(s), C.int(base), &result))
	}
	return float64(result), length
}

// printedMax has room for the largest number with a width and a precision of 99.
const printedMax = 512

func printFloat(layout string, x float64) string {
	var to [printedMax]C.char
	return C.GoStringN(&to[0], C.print_float(&to[0], printedMax, cString(layout), C.double(x)))
}

// printInteger needs a layout with the modifier ll.
func printInteger(layout string, n int64) string {
	var to [printedMax]C.char
	return C.GoStringN(&to[0], C.print_integer(&to[0], printedMax, cString(layout), C.longlong(n)))
}
