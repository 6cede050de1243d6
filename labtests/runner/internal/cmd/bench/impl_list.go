package bench

import (
	"os"
	"slices"
	"strings"
)

// splitImpls splits the value of -impl at its commas, except for those within the path of an existing file.
func splitImpls(list string) (names []string) {
	for pieces := strings.Split(list, ","); len(pieces) > 0; {
		name, n := firstImpl(pieces)
		if name != "" {
			names = append(names, name)
		}
		pieces = pieces[n:]
	}
	return names
}

// firstImpl returns the first name of a list that was split at every comma, and the number of its pieces.
func firstImpl(pieces []string) (name string, n int) {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	for n = len(pieces); n > 0; n-- {
		joined := strings.Join(pieces[:n], ",")
		forms := []string{strings.TrimSpace(joined), joined}
		if i := slices.IndexFunc(forms, exists); i >= 0 {
			return forms[i], n
		}
	}
	return strings.TrimSpace(pieces[0]), 1
}
