package replace

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// Replacement is the plan for putting Pontoon into a whole checkout, not only below one package.
type Replacement struct {
	Replaced []ReplacedPackage
	Kept     []string // directories of the student's packages that stay
	Notes    []string // one for each file that does not compile with Pontoon
	Inits    rewrite.Inits
}

// ReplacedPackage is a package that Pontoon implements.
type ReplacedPackage struct {
	Dir, Name string
	Texts     map[string]string // Pontoon's files, by base name
	Disabled  []string          // base names of the checkout's files that must not be compiled
}

// CheckReplaceable returns an error unless Pontoon can replace all named packages.
func CheckReplaceable(tree *labtree.Tree, names []string) error {
	services := tree.Services()
	for _, name := range names {
		if name != "raft" && name != "raft1" && !slices.ContainsFunc(services, func(t *labtree.Tree) bool { return t.Named(name) }) {
			known := []string{"raft"}
			for _, t := range services {
				known = append(known, filepath.Base(t.Dir))
			}
			return fmt.Errorf("Pontoon cannot replace %q in this checkout: choose from %v", name, known)
		}
	}
	return nil
}

// NewReplacement plans Pontoon in place of Raft and of the named packages. Its Raft gets
// what the other packages use of it, as far as Pontoon has that. For keepInit, see Plan.
func NewReplacement(tree *labtree.Tree, names []string, keepInit bool) (*Replacement, error) {
	o := &planner{Plan: &rewrite.Plan{Tree: tree}, raft: Raft{partial: true, onDisk: true}, keepInit: keepInit}
	services := tree.Services()
	for _, t := range services {
		if !slices.ContainsFunc(names, t.Named) {
			o.keep = append(o.keep, filepath.Base(t.Dir))
		}
	}
	if err := o.stack(tree, services...); err != nil {
		return nil, err
	}
	r := &Replacement{Inits: o.Inits()}
	for _, f := range o.Packages() {
		if f.Own {
			r.Kept = append(r.Kept, f.Dir)
			continue
		}
		p := ReplacedPackage{Dir: f.Dir, Name: f.Name, Texts: f.Texts, Disabled: f.Hidden}
		for _, name := range slices.Sorted(maps.Keys(f.Texts)) {
			if _, err := os.Stat(filepath.Join(f.Dir, name)); err == nil && !slices.Contains(f.Added, name) {
				p.Disabled = append(p.Disabled, name)
			}
		}
		r.Replaced, r.Notes = append(r.Replaced, p), append(r.Notes, f.Broken...)
	}
	return r, nil
}
