// Package rewrite holds a lab tree's packages in memory and edits them without changing their line
// numbers. Packages replace, tracing and pace decide on the edits, and package overlay writes them.
package rewrite

import (
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// Plan lists the packages of a lab tree that may change.
type Plan struct {
	Tree      *labtree.Tree // with the tests of the kept files only
	Tested    *Files        // the package to test
	Below     []*Files      // the student's packages that it is built on
	RaftFiles *Files        // package raft, which is Tested or in Below; nil if nothing needs it
	Others    []*Files      // other packages with edits, which the tests may not import
	labrpc    *Files
}

// TestedAndBelow returns the package to test and those below it.
func (p *Plan) TestedAndBelow() []*Files { return append([]*Files{p.Tested}, p.Below...) }

// Packages returns all packages of the plan.
func (p *Plan) Packages() []*Files {
	all := p.TestedAndBelow()
	if p.labrpc != nil {
		all = append(all, p.labrpc)
	}
	return append(all, p.Others...)
}

// Labrpc returns the tree's package labrpc, and adds it to the plan.
func (p *Plan) Labrpc() (*Files, error) {
	if p.labrpc == nil {
		f, err := KeepAll(filepath.Join(p.Tree.Src, p.Tree.Directory("labrpc")), "labrpc")
		if err != nil {
			return nil, err
		}
		if len(f.Kept) > 0 {
			f.Name = strings.TrimSuffix(PackageOf(filepath.Join(f.Dir, f.Kept[0])), "_test")
		}
		p.labrpc = f
	}
	return p.labrpc, nil
}

// PackageIn returns the package in a directory. If that is not in the plan, its edits take effect only
// after Include.
func (p *Plan) PackageIn(dir string) *Files {
	for _, f := range p.Packages() {
		if f.Dir == dir {
			return f
		}
	}
	f, _ := KeepAll(dir, "") // an unreadable directory has no files
	for _, name := range f.Kept {
		if f.Name == "" {
			f.Name = strings.TrimSuffix(PackageOf(filepath.Join(dir, name)), "_test")
		}
	}
	return f
}

// Include adds a package to the plan unless it is in it, and returns it.
func (p *Plan) Include(f *Files) *Files {
	if !slices.Contains(p.Packages(), f) {
		p.Others = append(p.Others, f)
	}
	return f
}
