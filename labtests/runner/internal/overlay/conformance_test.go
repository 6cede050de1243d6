package overlay

import (
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

func TestEntryImportsTestingOnceIfAnArgumentNeedsIt(t *testing.T) {
	o := plan(t, testlab.Write(t, 2023, true))
	o.Tree.Arguments = append(o.Tree.Arguments, labtree.Argument{
		Role: labtree.Other, New: "func(int) interface{} { return testing.Verbose() }", Imports: []string{`testing "testing"`},
	})
	text, err := o.conformanceEntry(2023)
	if err != nil || strings.Count(text, `"testing"`) != 1 || !strings.Contains(text, "testing.Verbose()") {
		t.Errorf("%v:\n%s", err, text)
	}
}
