package attach

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/rustlib"
)

// attach replaces Raft and the named packages. If the result does not compile, it
// leaves the checkout detached.
func attach(ctx context.Context, root string, tree *labtree.Tree, packages []string, keepInit bool) error {
	if tree.NoGoMod {
		fix := "restore go.mod"
		if tree.Year < 2021 { // these years came without one
			fix = fmt.Sprintf("run go mod init %s in that directory", tree.Module)
		}
		return fmt.Errorf("%s has no go.mod and is not where GOPATH would find it, so go test does not work there: %s, or use labrun test -impl pontoon", tree.Src, fix)
	}
	if strings.ContainsAny(tree.Src, `"\`) {
		return fmt.Errorf("go cannot link a library in %s, because that path has a double quote or a backslash: rename it, or use labrun test -impl pontoon", tree.Src)
	}
	if err := errors.Join(tree.Supported(), replace.CheckReplaceable(tree, packages)); err != nil {
		return err
	}
	goCmd, err := findGo(tree)
	if err != nil {
		return err
	}
	library, err := rustlib.Build(ctx, root, rustlib.Options{Log: os.Stderr})
	if err != nil {
		return err
	}
	if _, err := detach(tree); err != nil { // plan for the student's files, not for an earlier attach
		return err
	}
	if tree, err = tree.Reread(); err != nil {
		return err
	}
	plan, err := replace.NewReplacement(tree, packages, keepInit)
	if err != nil {
		return err
	}
	files, err := generate(tree, plan, filepath.Join(root, "go-shim"), library)
	if err != nil {
		return err
	}
	if err = apply(plan, files); err == nil {
		err = check(ctx, goCmd, tree, plan)
	}
	if err != nil {
		if _, failed := detach(tree); failed != nil {
			return fmt.Errorf("%w\nlabrun could not undo its changes (%v): fix that and run labrun detach", err, failed)
		}
		return fmt.Errorf("Pontoon is not attached: %w", err)
	}
	for _, notice := range plan.Inits.Notices("attach") {
		warn("%s.", notice)
	}
	return nil
}

// generate returns the contents of all new files by their paths, none of which exists yet.
func generate(tree *labtree.Tree, plan *replace.Replacement, shim string, library rustlib.Library) (map[string][]byte, error) {
	c, err := newShimCopy(tree, shim)
	if err != nil {
		return nil, err
	}
	for _, p := range plan.Replaced {
		texts := map[string]string{"notice_test.go": fmt.Sprintf(notice, p.Name, p.Name)}
		maps.Copy(texts, p.Texts)
		for name, text := range texts {
			if err := c.addGoFile(filepath.Join(p.Dir, generatedName(name)), []byte(text), ""); err != nil {
				return nil, err
			}
		}
	}
	if err := c.addLibrary(library); err != nil {
		return nil, err
	}
	for _, path := range append(slices.Sorted(maps.Keys(c.files)), c.dir) {
		if _, err := os.Lstat(path); err == nil {
			return nil, fmt.Errorf("%s conflicts with labrun's files: rename it", path)
		}
	}
	return c.files, nil
}

// notice keeps a student from taking Pontoon's PASS for their own.
const notice = `package %s

import pontoonos "os"

func init() {
	_, _ = pontoonos.Stderr.WriteString("labrun: Pontoon replaces your package %s; labrun detach undoes that.\n")
}
`

// generatedName turns raft.go into raft_pontoon.go, and x_test.go into x_pontoon_test.go.
func generatedName(name string) string {
	if base, ok := strings.CutSuffix(name, "_test.go"); ok {
		return base + "_pontoon_test.go"
	}
	return strings.TrimSuffix(name, ".go") + "_pontoon.go"
}

// apply adds the new files first: the checkout counts as attached before any file of
// the student's is disabled.
func apply(plan *replace.Replacement, files map[string][]byte) error {
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			return err
		}
		if err := writeAtomically(path, files[path], 0o644); err != nil {
			return err
		}
	}
	for _, p := range plan.Replaced {
		for _, name := range p.Disabled {
			if _, err := rewrite(filepath.Join(p.Dir, name), disable); err != nil {
				return err
			}
		}
	}
	return nil
}

// check compiles the tests of the replaced packages, and warns of the student's
// packages that do not compile on them.
func check(ctx context.Context, goCmd goCommand, tree *labtree.Tree, plan *replace.Replacement) error {
	for _, p := range plan.Replaced {
		if output, err := goCmd.run(ctx, p.Dir, "test", "-c", "-vet=off", "-o", os.DevNull); err != nil {
			return fmt.Errorf("package %s does not compile with Pontoon in it (%w):\n%s", p.Name, err, strings.Join(append(plan.Notes, output), "\n"))
		}
	}
	for _, note := range plan.Notes {
		warn("%s.", note)
	}
	for _, dir := range plan.Kept {
		if tree.Layout == labtree.Modules && !labtree.IsInModule(dir) {
			continue // go could not build it before either
		}
		if output, err := goCmd.run(ctx, dir, "build"); err != nil && ctx.Err() == nil {
			warn("your package %s does not compile on Pontoon: %s", filepath.Base(dir), gotool.FirstError(output))
		}
	}
	if err := buildDaemons(ctx, goCmd, tree); err != nil {
		return err
	}
	return context.Cause(ctx)
}
