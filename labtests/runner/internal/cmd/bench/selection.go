package bench

import (
	"cmp"
	"fmt"
	"slices"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/labtree"
)

// nestedLab returns the only checkout below a directory that is not one itself, or else the directory.
func nestedLab(lab string) (string, error) {
	dir, err := labtree.RealPath(lab)
	if err != nil || labtree.Around(dir) != "" {
		return lab, nil // opening it reports what is wrong
	}
	nested, err := labtree.Nested(dir)
	return cmp.Or(nested, lab), err
}

// selectImplementations returns the implementations to measure, each in a lab that it can run in, and notes for the report.
func (b *builder) selectImplementations(o *options) (impls []*implementation, notes []string, err error) {
	names := o.impls
	if o.addOwn {
		names = slices.Insert(slices.Clone(names), 1, own)
	}
	for _, notice := range b.tree.UnknownArguments() {
		notes = append(notes, notice+".")
	}
	for _, name := range names {
		impl, err := b.find(name)
		if err != nil {
			return nil, nil, err
		}
		if o.addOwn && name == own {
			impl.implied = true
			impl.Name = benchreport.YourName
			impl.About = fmt.Sprintf("the checkout's own Raft, in %s (%s).", b.tree.Raft, b.tree.Edition())
		}
		if impl.implied && !impl.tree.Written() {
			notes = append(notes, "Your Raft is left out, because it is unfinished: like the course's skeleton, it sends no RPCs.")
			continue
		}
		if why := impl.obstacle(); why != "" {
			if err := b.moveToBundledLab(impl, why); err != nil {
				return nil, nil, err
			}
		}
		impls = append(impls, impl)
	}
	return impls, notes, nil
}
