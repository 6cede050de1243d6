package overlay

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/oneprocess"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

const (
	// programsDir is a directory below src that only the overlay has. It holds each server's
	// program as a package that the tests can import.
	programsDir = "pontoon_programs"
	// programsName is the test file that imports them.
	programsName = "pontoon_programs_test.go"
)

// JoinProcesses edits a tree whose servers are processes so that they run in the process of
// the tests. Call it after all other edits. If the tree needs real processes, the error is a
// [oneprocess.Misfit].
func (o *Overlay) JoinProcesses() error {
	lab := oneprocess.Lab{
		Src: o.Tree.Src, Import: o.Tree.Import, Tested: o.Dir, Tester: filepath.Join(o.Tree.Src, o.Tree.Directory("tester1")),
		Students: o.Tree.Students, Read: o.sources,
	}
	if o.plan.RaftFiles != nil && (o.Raft.Attached() || !o.Raft.Own() && o.Raft.Sources() == nil) {
		lab.Library = o.plan.RaftFiles.Dir
	}
	var imports strings.Builder
	imports.WriteString("package " + o.Name + "_test\n")
	for _, daemon := range o.Tree.Daemons() {
		path := o.Tree.DaemonFile(daemon)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		// The file's own build constraint may exclude it from its directory's package.
		source := rewrite.WithLineDirective(path, strings.Replace(string(text), "//go:build ", "// go:build ", 1))
		program := &rewrite.Files{Dir: filepath.Join(o.Tree.Src, programsDir, daemon), Name: "main", Texts: map[string]string{"main.go": source}}
		lab.Programs = append(lab.Programs, o.plan.Include(program).Dir)
		imports.WriteString("\nimport _ " + strconv.Quote(o.Tree.Import+"/"+programsDir+"/"+daemon) + "\n")
	}
	edits, err := oneprocess.Plan(lab)
	if err != nil {
		return err
	}
	for _, e := range edits {
		o.plan.Include(o.plan.PackageIn(e.Dir)).Replace(e.File, e.From, e.To, e.Text)
	}
	return o.Add(programsName, imports.String())
}

// sources returns the files of the package in a directory, without edits and added files.
func (o *Overlay) sources(dir string) map[string][]byte {
	f, texts := o.plan.Include(o.plan.PackageIn(dir)), map[string][]byte{}
	for _, name := range slices.Concat(f.Kept, f.Replaced()) {
		if text, err := f.Read(name); err == nil {
			texts[name] = text
		}
	}
	return texts
}
