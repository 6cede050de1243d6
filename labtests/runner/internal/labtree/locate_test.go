package labtree_test

import (
	"path/filepath"
	"testing"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/labtree"
)

// A checkout somewhere below a general-purpose directory is not the one the user means.
func TestNestedSkipsHomeAndTemporaryDirectory(t *testing.T) {
	dir := writeYear(t, 2023)
	parent := filepath.Dir(dir)
	if found, err := labtree.Nested(parent); found != dir || err != nil {
		t.Fatalf("got %q, %v", found, err)
	}
	for _, variable := range []string{"HOME", "TMPDIR"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, parent)
			if found, err := labtree.Nested(parent); found != "" || err != nil {
				t.Errorf("got %q, %v", found, err)
			}
		})
	}
}

func TestNestedSkipsPontoonsOwnLabs(t *testing.T) {
	root, err := checkout.Find("")
	if err != nil {
		t.Fatal(err)
	}
	if found, err := labtree.Nested(root); found != "" || err != nil {
		t.Errorf("got %q, %v", found, err)
	}
}
