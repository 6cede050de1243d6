package search

import "slices"

// Missing returns the writes of want that are not in have.
func Missing(want, have []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(write string) bool { return slices.Contains(have, write) })
}

// Common returns the writes that are in both lists.
func Common(a, b []string) []string { return Missing(a, Missing(a, b)) }
