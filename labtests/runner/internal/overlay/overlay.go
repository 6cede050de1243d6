// Package overlay builds what lets go compile a lab tree with Pontoon in the
// place of the student's Raft, without a byte of the tree being written: an
// overlay file for go's -overlay, and what joins the tree with Pontoon's module: a
// workspace, or a GOPATH where the tree has no module. All of it lives in a
// directory of its own.
package overlay

import (
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// Overlay is the plan for one tree, and where its files are.
type Overlay struct {
	Tree   *labtree.Tree // with the tests of the kept files only
	*Files               // of the package to test
	below  []*Files      // of the packages that it is built on
	raft   *Files        // of package raft, be it the one to test or below it; nil: nothing needs it
	labrpc *Files        // of package labrpc, if anything in it changes
	others []*Files      // of packages where nothing but edits is made

	Untraced []string // a sentence on each kind of events that a trace will not have
	HasLines bool     // some of the code is the student's, and can record its lines

	cachedGopath string // the GOPATH directory with the shim, unless it is in Work

	Options
}

// Options say what becomes of a tree.
type Options struct {
	Shim  string   // directory of module pontoon.dev/go-shim
	Work  string   // directory that the overlay's files go to
	Raft  Raft     // what stands in package raft; none is Pontoon
	Keep  []string // packages above Raft that stay the tree's own, as all do above its own Raft
	Trace bool     // a trace is recorded, where $PONTOON_TRACE says

	OneProcess bool // servers that are processes will run in the process of the tests: see JoinProcesses

	Patched map[string]string // files of Shim or of Go, by their paths, and what stands there instead
}

// New decides about the files of a tree. It writes nothing yet.
func New(tree *labtree.Tree, options Options) (*Overlay, error) {
	own := *tree
	o := &Overlay{Tree: &own, Options: options}
	if err := o.stack(tree); err != nil {
		return nil, err
	}
	own.Tests = nil
	for _, test := range tree.Tests {
		if test.File == "" || slices.Contains(o.Kept, test.File) {
			own.Tests = append(own.Tests, test)
		}
	}
	if tree.Name() == "mapreduce" && !o.own {
		applications, err := planApplications(tree)
		if err != nil {
			return nil, err
		}
		o.others = append(o.others, applications)
	}
	if o.Trace {
		return o, o.trace()
	}
	return o, nil
}

// stack decides about the package to test, then about those of the students' that its files
// import, and so on down to Raft. more are further packages whose tests must compile.
func (o *Overlay) stack(tree *labtree.Tree, more ...*labtree.Tree) error {
	trees := append([]*labtree.Tree{tree}, more...)
	var wishes []wish
	wanted := map[string][]string{} // by directory, what kept packages name
	for i := 0; i < len(trees); i++ {
		if trees[i].OfRaft() {
			o.below = append(o.below, nil)
			continue
		}
		f, err := o.plan(trees[i], nil)
		if err != nil {
			return err
		}
		o.below = append(o.below, f)
		var kept []*parsed
		paths := f.imports(i <= len(more))
		if i == 0 && tree.Processes() && !tree.MapReduce() {
			paths = append(paths, o.daemonImports()...)
		}
		if f.own {
			kept = append(helpers(tree, &paths), f.parse())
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
	for _, name := range o.Keep {
		if !slices.ContainsFunc(trees, func(t *labtree.Tree) bool { return !t.OfRaft() && t.Named(name) }) {
			return fmt.Errorf("-keep %s: package %s, whose tests these are, does not use it: also keep your package that uses it, or run labrun test %s", name, tree.Package, name)
		}
	}
	for i, t := range trees {
		var err error
		if t.OfRaft() {
			o.raft, err = o.Raft.plan(tree, wishes, wanted[t.Dir])
			o.below[i] = o.raft
		} else if wanted[t.Dir] != nil {
			o.below[i], err = o.plan(t, wanted[t.Dir])
		}
		if err != nil {
			return err
		}
	}
	if o.raft == nil && !o.Raft.own && tree.NeedsRaft() {
		return fmt.Errorf("package %s does not import the checkout's package %s, so %s would not be tested: use -impl own", tree.Package, tree.RaftDir(), o.Raft.Label())
	}
	o.Files, o.below = o.below[0], o.below[1:]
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
		f, err := keepAll(filepath.Join(tree.Src, dir), "")
		if err != nil || len(f.Kept) == 0 {
			continue
		}
		f.Name = packageOf(filepath.Join(f.Dir, f.Kept[0]))
		more := f.imports(false)
		if !slices.Contains(more, strings.TrimPrefix(tree.Import+"/"+tree.RaftDir(), "/")) {
			continue
		}
		all = append(all, f.parse())
		for _, path := range more {
			if !slices.Contains(*paths, path) {
				*paths = append(*paths, path)
			}
		}
	}
	return all
}

// packageOf is the name in a file's package clause.
func packageOf(path string) string {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly)
	if err != nil {
		return ""
	}
	return file.Name.Name
}

// plan decides about one package above Raft.
func (o *Overlay) plan(tree *labtree.Tree, wanted []string) (*Files, error) {
	if o.Raft.own || slices.ContainsFunc(o.Keep, tree.Named) {
		return keepAll(tree.Dir, tree.Package)
	}
	return standIn(tree, o.Keep, wanted)
}

// Library reports whether what is compiled needs Pontoon's library, and cgo to
// link it: only Pontoon's own Raft does.
func (o *Overlay) Library() bool { return o.raft != nil && o.Raft.pontoon() }

// imports are the packages of Pontoon's modules that are compiled in.
func (o *Overlay) imports() []string {
	var paths []string
	for _, f := range append([]*Files{o.Files}, o.below...) {
		for _, path := range f.imports(false) {
			if strings.HasPrefix(path, shimModule) || strings.HasPrefix(path, peersModule) {
				paths = append(paths, path)
			}
		}
	}
	if o.Trace {
		paths = append(paths, hookPackage)
	}
	return append(paths, o.clockImports()...)
}

// packages are those that the overlay may change.
func (o *Overlay) packages() []*Files {
	all := append([]*Files{o.Files}, o.below...)
	if o.labrpc != nil {
		all = append(all, o.labrpc)
	}
	return append(all, o.others...)
}

// Add puts one more file into the package to test. The tree must not have one of that
// name.
func (o *Overlay) Add(name, text string) error {
	if _, err := os.Lstat(filepath.Join(o.Dir, name)); err == nil {
		return fmt.Errorf("%s conflicts with a file that labrun adds: rename it", filepath.Join(o.Dir, name))
	}
	return o.add(name, text)
}

// Describe says in one clause what becomes of the tree's files.
func (o *Overlay) Describe() string {
	who := o.Raft.Label()
	switch {
	case o.Raft.own:
		return "all files are the checkout's own"
	case o.Tree.OfRaft():
		return who + " replaces " + o.describe()
	}
	standing := map[string][]string{} // by who stands in
	var kept string
	for _, f := range append([]*Files{o.Files}, o.below...) {
		by := "Pontoon"
		if f == o.raft {
			by = who
		}
		if f.own {
			kept += ", package " + f.Name + " is the checkout's own"
		} else {
			standing[by] = append(standing[by], strings.Join(f.Replaced(), " and ")+" of package "+f.Name)
		}
	}
	var clauses []string
	for _, by := range slices.Sorted(maps.Keys(standing)) {
		clauses = append(clauses, by+" replaces "+strings.Join(standing[by], ", "))
	}
	return strings.TrimPrefix(strings.Join(clauses, ", ")+kept, ", ")
}

// Generated reports whether labrun generated the file that the compiler names by path.
func (o *Overlay) Generated(path string) bool {
	if strings.HasPrefix(path, filepath.Join(o.Work, generatedDir)) {
		return true
	}
	return o.Raft.texts == nil && slices.ContainsFunc(o.packages(), func(f *Files) bool {
		return f.Dir == filepath.Dir(path) && slices.Contains(f.Replaced(), filepath.Base(path))
	})
}

// generatedDir is the directory below Work with the files that replace or extend the tree's.
const generatedDir = "generated"

// With is how a package is compiled: with Pontoon in it, or as it is.
func (o *Overlay) With() string {
	if o.Raft.own {
		return "as it is"
	}
	return "with " + o.Raft.Label() + " in it"
}

// Write writes the overlay, and what joins the tree with Pontoon.
func (o *Overlay) Write() error {
	replace := map[string]string{}
	for i, f := range o.packages() {
		texts, err := f.edited()
		if err != nil {
			return err
		}
		for name, text := range texts {
			// Directories of their own, so that go does not take the files for a
			// package of the workspace's directory. Two packages may have one name.
			file := filepath.Join(o.Work, generatedDir, fmt.Sprint(f.Name, ".", i), name)
			if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
				return err
			}
			if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
				return err
			}
			replace[filepath.Join(f.Dir, name)] = file
		}
		for _, name := range f.Hidden {
			replace[filepath.Join(f.Dir, name)] = "" // go takes it for deleted
		}
	}
	for path, text := range o.Patched {
		file := filepath.Join(o.Work, fmt.Sprint("patched-", len(replace), "-", filepath.Base(path)))
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			return err
		}
		replace[path] = file
	}
	if o.Tree.NoGoMod {
		file := filepath.Join(o.Work, "lab.mod")
		if err := os.WriteFile(file, fmt.Appendf(nil, "module %s\n\ngo %s\n", strconv.Quote(o.Tree.Module), o.Tree.GoLine), 0o666); err != nil {
			return err
		}
		replace[filepath.Join(o.Tree.ModDir, "go.mod")] = file
	}
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return err
	}
	if err := os.WriteFile(o.jsonFile(), text, 0o666); err != nil {
		return err
	}
	return o.join()
}

func (o *Overlay) jsonFile() string { return filepath.Join(o.Work, "overlay.json") }

// Flags are what go list, build and test need on the command line.
func (o *Overlay) Flags() []string {
	flags := []string{"-overlay=" + o.jsonFile()}
	if !o.Library() && !o.Raft.attached {
		flags = append(flags, "-tags=pontoon_none")
	}
	return flags
}
