package mutants

import "testing"

// The runs that detect these bugs are too slow for make test, and would be the first to notice a moved file.
func TestEachBugOfAServiceFitsItsFile(t *testing.T) {
	for _, bug := range Bugs {
		if patched, err := Patch("../../../../../go-shim", bug.Name); err != nil || len(patched) != 1 {
			t.Errorf("%s: %d files are patched: %v", bug.Name, len(patched), err)
		}
	}
}
