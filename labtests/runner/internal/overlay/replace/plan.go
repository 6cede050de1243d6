// Package replace decides which files of a lab tree are compiled when another Raft, and Pontoon's
// services, replace the student's. It generates the replacements from the files in templates.
package replace

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// Plan decides about the files of the package to test and of those below it. Raft goes into package
// raft, and Pontoon's services into the packages above it that keep does not name. With keepInit,
// the student's declarations that stay in a replaced package keep their init functions.
func Plan(tree *labtree.Tree, raft Raft, keep []string, keepInit bool) (*rewrite.Plan, error) {
	own := *tree
	o := &planner{&rewrite.Plan{Tree: &own}, raft, keep, keepInit}
	if err := o.stack(tree); err != nil {
		return nil, err
	}
	own.Tests = nil
	for _, test := range tree.Tests {
		if test.File == "" || slices.Contains(o.Tested.Kept, test.File) {
			own.Tests = append(own.Tests, test)
		}
	}
	if tree.Name() == "mapreduce" && !o.Tested.Own {
		applications, err := planApplications(tree)
		if err != nil {
			return nil, err
		}
		o.Include(applications)
	}
	return o.Plan, nil
}

// planner builds a plan.
type planner struct {
	*rewrite.Plan
	raft     Raft
	keep     []string
	keepInit bool
}

// stack decides about the package to test, then about those of the students' that its files
// import, and so on down to Raft. more are further packages whose tests must compile.
func (o *planner) stack(tree *labtree.Tree, more ...*labtree.Tree) error {
	trees := append([]*labtree.Tree{tree}, more...)
	var wishes []wish
	wanted := map[string][]string{} // by directory, what kept packages name
	for i := 0; i < len(trees); i++ {
		if trees[i].OfRaft() {
			o.Below = append(o.Below, nil)
			continue
		}
		f, err := o.planService(trees[i], nil)
		if err != nil {
			return err
		}
		f.Harness = trees[i].Harness
		o.Below = append(o.Below, f)
		var kept []*parsed
		paths := f.Imports(i <= len(more))
		if i == 0 && tree.Processes() && !tree.MapReduce() {
			paths = append(paths, o.daemonImports()...)
		}
		if f.Own {
			kept = append(helpers(tree, &paths), parse(f))
		}
		for _, p := range kept {
			wishes = append(wishes, p.wishes()...)
		}
		for _, path := range paths {
			below, err := tree.Imported(path)
			if err != nil {
				return err
			}
			if below == nil {
				continue
			}
			for _, p := range kept {
				wanted[below.Dir] = append(wanted[below.Dir], p.of(path)...)
			}
			if !slices.ContainsFunc(trees, func(t *labtree.Tree) bool { return t.Dir == below.Dir }) {
				trees = append(trees, below)
			}
		}
	}
	for _, name := range o.keep {
		if !slices.ContainsFunc(trees, func(t *labtree.Tree) bool { return !t.OfRaft() && t.Named(name) }) {
			if err := tree.CheckPackage(name); err != nil {
				return fmt.Errorf("-keep %s: %w", name, err)
			}
			return fmt.Errorf("-keep %s: package %s, whose tests these are, does not use it: also keep your package that uses it, or run labrun test %s", name, tree.Package, name)
		}
	}
	for i, t := range trees {
		var err error
		if t.OfRaft() {
			o.RaftFiles, err = o.raft.plan(tree, wishes, wanted[t.Dir], o.keepInit)
			o.Below[i] = o.RaftFiles
		} else if wanted[t.Dir] != nil {
			o.Below[i], err = o.planService(t, wanted[t.Dir])
		}
		if err != nil {
			return err
		}
	}
	if o.RaftFiles == nil && !o.raft.own && tree.NeedsRaft() {
		return fmt.Errorf("package %s does not import the checkout's package %s, so %s would not be tested: use -impl own", tree.Package, tree.RaftDir(), o.raft.Label())
	}
	if o.RaftFiles != nil {
		o.RaftFiles.Harness = tree.RaftHarness
	}
	o.Tested, o.Below = o.Below[0], o.Below[1:]
	return nil
}

// helpers are the packages of the student's that the lab does not ask for, among those of these
// paths and what they import, if they use Raft. The paths grow by what those import.
func helpers(tree *labtree.Tree, paths *[]string) []*parsed {
	var all []*parsed
	for i := 0; i < len(*paths); i++ {
		dir := strings.TrimPrefix((*paths)[i], tree.Import+"/")
		if below, err := tree.Imported((*paths)[i]); below != nil || err != nil || !filepath.IsLocal(dir) {
			continue
		}
		f, err := rewrite.KeepAll(filepath.Join(tree.Src, dir), "")
		if err != nil || len(f.Kept) == 0 {
			continue
		}
		f.Name = rewrite.PackageOf(filepath.Join(f.Dir, f.Kept[0]))
		more := f.Imports(false)
		if !slices.Contains(more, strings.TrimPrefix(tree.Import+"/"+tree.RaftDir(), "/")) {
			continue
		}
		all = append(all, parse(f))
		for _, path := range more {
			if !slices.Contains(*paths, path) {
				*paths = append(*paths, path)
			}
		}
	}
	return all
}

// planService decides about one package above Raft.
func (o *planner) planService(tree *labtree.Tree, wanted []string) (*rewrite.Files, error) {
	if o.raft.own || slices.ContainsFunc(o.keep, tree.Named) {
		return rewrite.KeepAll(tree.Dir, tree.Package)
	}
	return standIn(tree, o.keep, wanted, o.keepInit)
}

// daemonImports returns what the servers' programs import.
func (o *planner) daemonImports() []string {
	var paths []string
	for _, daemon := range o.Tree.Daemons() {
		dir, name := filepath.Split(o.Tree.DaemonFile(daemon))
		paths = append(paths, (&rewrite.Files{Dir: dir, Kept: []string{name}}).Imports(false)...)
	}
	return paths
}
