//go:build !unix

package transport

import "math"

// descriptorsMax returns how many files the process may have open.
func descriptorsMax() uint64 { return math.MaxUint64 }
