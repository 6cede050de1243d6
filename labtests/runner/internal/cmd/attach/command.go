// Package attach is the commands labrun attach and labrun detach. They put Pontoon
// into a checkout, so that plain go test uses it, and take it out again.
//
// No file of the student's is moved or overwritten. A replaced file gets a build
// constraint that excludes it, and Pontoon's code goes into new files with a header
// that marks them as generated. Detaching needs no other state, so it also works after
// an interrupted attach, a git clean, or a commit and a fresh clone.
package attach

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/workspace"
	"pontoon.dev/labrun/internal/shell"
)

const attachHelp = `usage: labrun attach [PACKAGE...] [flags]

Puts Pontoon in place of the checkout's Raft, so that go test, an IDE and the course's
Makefile use it. Pontoon also replaces each PACKAGE, such as kvraft or shardctrler; the
other packages stay yours. Your files stay where they are, with a first line that
excludes them from the build. labrun detach undoes all of it.

`

const detachHelp = `usage: labrun detach [flags]

Undoes labrun attach: removes Pontoon's files and enables yours again.

`

const labHelp = "lab checkout (default the checkout of the working directory)"

// Attach runs labrun attach.
func Attach(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("labrun attach", flag.ContinueOnError)
	lab := flags.String("lab", "", labHelp)
	root := flags.String("root", "", "Pontoon checkout (default as in labrun test)")
	keepInit := flags.Bool("keep-init", false, "run the init functions of a replaced package whose helpers stay")
	packages, err := cli.ParseMixed(flags, attachHelp, args)
	if err != nil {
		return err
	}
	dir, err := locate(*lab)
	if err != nil {
		return err
	}
	tree, err := labtree.Find(dir)
	if err != nil {
		return err
	}
	if *root, err = checkout.Files(*root); err != nil {
		return err
	}
	if tree.GoPath, err = workspace.GoPath(tree, ""); err != nil {
		return err
	}
	if err := attach(ctx, *root, tree, packages, *keepInit); err != nil {
		return err
	}
	fmt.Printf("Pontoon is attached to %s (%s). To run the first Raft part:\n    %s\n", tree.Src, tree.Edition(), testCommand(tree))
	fmt.Println("Run labrun detach before you commit or hand in your work.")
	return nil
}

// Detach runs labrun detach.
func Detach(_ context.Context, args []string) error {
	flags := flag.NewFlagSet("labrun detach", flag.ContinueOnError)
	lab := flags.String("lab", "", labHelp)
	if err := cli.Parse(flags, detachHelp, args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: labrun detach restores all packages, and -lab names the checkout", flags.Arg(0))
	}
	dir, err := locate(*lab)
	if err != nil {
		return err
	}
	tree, err := labtree.Open(dir)
	if err != nil {
		return err
	}
	changed, err := detachAll(tree)
	switch {
	case err != nil:
		return fmt.Errorf("%w; fix that and run labrun detach again", err)
	case changed:
		fmt.Printf("Pontoon is detached from %s: go test uses your own code again.\n", tree.Src)
	default:
		fmt.Printf("Pontoon is not attached to %s: nothing to do.\n", tree.Src)
	}
	return nil
}

// locate returns the checkout around or below the directory lab, by default the working directory.
func locate(lab string) (string, error) {
	dir, err := labtree.RealPath(cmp.Or(lab, "."))
	if err != nil {
		return "", err
	}
	found := labtree.Around(dir)
	if found == "" {
		found, err = labtree.Nested(dir)
	}
	if found == "" && err == nil {
		err = cmp.Or(labtree.CheckPartial(dir), errors.New(dir+" is not in a 6.824 or 6.5840 checkout: go to one, or name it with -lab"))
	}
	return found, err
}

// testCommand is the shell command that runs the first Raft part.
func testCommand(tree *labtree.Tree) string {
	var words []string
	dir := tree.Raft
	if here, err := labtree.RealPath("."); err == nil && labtree.Within(here, dir) {
		dir, _ = filepath.Rel(here, dir)
	}
	if dir != "." {
		words = append(words, shell.Join("cd", shell.Operand(dir)), "&&")
	}
	for _, setting := range goSettings(tree) {
		words = append(words, shell.Assignments(setting))
	}
	words = append(words, "go test")
	if part := tree.Parts()[0]; len(part) > 1 {
		if sel, err := tree.Select(part, ""); err == nil && !strings.Contains(sel.Names[0], part) {
			part = shell.Quote(sel.Pattern)
		}
		words = append(words, "-run", part)
	}
	return strings.Join(words, " ")
}

func warn(format string, args ...any) { fmt.Fprintf(os.Stderr, "labrun: "+format+"\n", args...) }
