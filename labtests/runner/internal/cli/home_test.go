package cli

import (
	"slices"
	"testing"
)

func TestExpandHomeLeavesNamesAlone(t *testing.T) {
	t.Setenv("HOME", "/$1")
	got := ExpandHome([]string{"~/a", "-lab=~/a", "-impl", "own,~/a", "-impl=~/a,~/b", "-out", "a,~/b=~/c"})
	if want := []string{"/$1/a", "-lab=/$1/a", "-impl", "own,/$1/a", "-impl=/$1/a,/$1/b", "-out", "a,~/b=~/c"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
