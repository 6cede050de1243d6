package testcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/plugin"
)

// open decides which checkout and which Raft to test. A user's checkout is tested with
// its own Raft; the bundled lab, which is in root, has none and is tested with Pontoon.
func (o *options) open(root string) (*labtree.Tree, error) {
	bundled := filepath.Join(root, "labtests", "src")
	if err := o.findPlugin(root); err != nil {
		return nil, err
	}
	wantsPontoon := o.keep != "" || o.cargoFeature != "" || o.lib != "static"
	chosen := o.impl != "" || wantsPontoon
	if err := o.locate(root, chosen); err != nil {
		return nil, err
	}
	if o.lab == "" {
		if o.keep != "" {
			return nil, errors.New("-keep: the bundled lab has no service to keep: name your checkout with -lab (make: LAB=)")
		}
		o.lab = filepath.Join(bundled, "raft")
		if o.plugin != nil {
			o.lab = filepath.Join(bundled, "raft1") // there 3A is the election, as in today's course
		} else if dir, err := realPath("."); err == nil && !labtree.Within(root, dir) {
			fmt.Fprintln(os.Stderr, "labrun: no lab checkout here: running the bundled tests.")
		}
	}
	if o.impl == "" {
		o.impl = replace.Own
		if lab, err := realPath(o.lab); err == nil && labtree.Within(bundled, lab) || wantsPontoon {
			o.impl = replace.Pontoon
		}
	}
	find := labtree.Find
	if o.impl == replace.Own {
		find = labtree.Open
	}
	tree, err := find(o.lab)
	switch {
	case err != nil:
		return nil, err
	case tree.Attached && chosen:
		return nil, fmt.Errorf("Pontoon is attached to %s: run labrun detach before you choose a Raft with -impl, -keep, -lib or -cargo-feature", tree.Src)
	case tree.Attached && o.keepInit:
		return nil, fmt.Errorf("Pontoon is attached to %s: run labrun attach -keep-init, and leave the flag out here", tree.Src)
	case tree.Attached:
		o.impl, o.attached = replace.Pontoon, true
	case !chosen && o.stands != "" && labtree.HasRaft(o.stands) && !tree.Uses(o.stands) && !labtree.Within(o.stands, tree.Raft):
		return nil, fmt.Errorf("the Raft in %s has no tests, and the tests in %s use another Raft: run them on this one with -impl .", o.stands, tree.Raft)
	}
	return tree, tree.Supported()
}

// findPlugin sets o.plugin if the Raft is a shared library. Without a flag that chooses the Raft,
// that is the Rust project around the working directory.
func (o *options) findPlugin(root string) (err error) {
	if o.impl == "" && o.cargoFeature == "" && o.lib == "static" {
		o.impl = plugin.ProjectAround()
	}
	o.plugin, err = plugin.Find(o.impl, root)
	return err
}

// locate sets o.lab to the checkout that the user means, or leaves it empty if that is the
// bundled lab. chosen is true if the command line names a Raft.
func (o *options) locate(root string, chosen bool) error {
	if o.lab != "" {
		dir, err := realPath(o.lab)
		if err != nil || labtree.Around(dir) != "" {
			return nil // opening it reports what is wrong
		}
		nested, err := labtree.Nested(dir)
		if nested != "" {
			o.lab = nested
		}
		return err
	}
	dir, err := realPath(".")
	if err != nil || labtree.Within(root, dir) {
		return nil
	}
	if o.lab = labtree.Around(dir); o.lab != "" {
		o.stands = dir
		return nil
	}
	if o.impl != "" && o.impl != replace.Own && o.impl != replace.Pontoon {
		return nil // the user's Raft runs in the bundled lab
	}
	if !chosen && labtree.HasRaft(dir) {
		return fmt.Errorf("the Raft in %s is not in a lab checkout: run the bundled tests on it with -impl . or name a checkout with -lab", dir)
	}
	if o.lab, err = labtree.Nested(dir); o.lab != "" || err != nil {
		return err
	}
	return labtree.CheckPartial(dir)
}

// packages returns the trees to test: the packages of the part, or else the first
// kept package, or the package that contains the working directory.
func (o *options) packages(tree *labtree.Tree) ([]*labtree.Tree, error) {
	o.isPartImplied = o.part == ""
	if o.part == "" && o.keep != "" {
		o.part = o.kept()[0]
	} else if o.part == "" && o.stands != "" {
		o.part = tree.Holds(o.stands)
	}
	trees, err := tree.For(o.part)
	switch {
	case err != nil:
		return nil, err
	case len(trees) > 1 && o.cpuProfile != "":
		return nil, fmt.Errorf("-cpuprofile: part %s is in packages %s and %s: name the package", o.part, trees[0].Package, trees[1].Package)
	case len(trees) > 1 && o.json != "":
		return nil, fmt.Errorf("-json: part %s is in packages %s and %s, but the document describes one package: name the package", o.part, trees[0].Package, trees[1].Package)
	}
	return trees, nil
}
