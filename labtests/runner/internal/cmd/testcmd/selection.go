package testcmd

import (
	"fmt"
	"os"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// selectTests returns the tests to run in a package. Only a package's name that the user has typed selects all of them.
func (o *options) selectTests(tree *labtree.Tree) (labtree.Selection, error) {
	if o.isPartImplied && o.run == "" {
		return tree.Select("", "")
	}
	return tree.Select(o.part, o.run)
}

// PartsOnly is for commands that run labrun test with a package's name. It returns the flags that
// leave out the tests without a part, and prints the names of those tests.
func PartsOnly(tree *labtree.Tree) []string {
	sel, err := tree.Select("", "")
	if err != nil || sel.LeftOut == nil { // labrun test reports the error
		return nil
	}
	printLeftOut(sel.LeftOut)
	return []string{"-run", "^(" + strings.Join(sel.Names, "|") + ")$"}
}

func printLeftOut(names []string) {
	fmt.Fprintf(os.Stderr, "labrun: these tests are in no part, and are left out: %s. labrun test -run NAME runs one.\n",
		strings.Join(names, ", "))
}
