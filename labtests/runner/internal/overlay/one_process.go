package overlay

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/oneprocess"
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
	if o.raft != nil && (o.Raft.attached || !o.Raft.own && o.Raft.texts == nil) {
		lab.Library = o.raft.Dir
	}
	imports := "package " + o.Name + "_test\n"
	for _, daemon := range o.Tree.Daemons() {
		path := o.Tree.DaemonFile(daemon)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		// The file's own build constraint may exclude it from its directory's package.
		source := located(path, strings.Replace(string(text), "//go:build ", "// go:build ", 1))
		program := &Files{Dir: filepath.Join(o.Tree.Src, programsDir, daemon), Name: "main", texts: map[string]string{"main.go": source}}
		o.others, lab.Programs = append(o.others, program), append(lab.Programs, program.Dir)
		imports += "\nimport _ " + strconv.Quote(o.Tree.Import+"/"+programsDir+"/"+daemon) + "\n"
	}
	edits, err := oneprocess.Plan(lab)
	if err != nil {
		return err
	}
	for _, e := range edits {
		o.filesIn(e.Dir).replace(e.File, e.From, e.To, e.Text)
	}
	return o.Add(programsName, imports)
}

// filesIn returns the package in a directory. One that the overlay did not know stays as it is.
func (o *Overlay) filesIn(dir string) *Files {
	f := o.packageIn(dir)
	if !slices.Contains(o.packages(), f) {
		o.others = append(o.others, f)
	}
	return f
}

// sources returns the files of the package in a directory, without edits and added files.
func (o *Overlay) sources(dir string) map[string][]byte {
	f, texts := o.filesIn(dir), map[string][]byte{}
	for _, name := range slices.Concat(f.Kept, f.Replaced()) {
		if text, err := f.read(name); err == nil {
			texts[name] = text
		}
	}
	return texts
}

// daemonImports returns what the servers' programs import.
func (o *Overlay) daemonImports() []string {
	var paths []string
	for _, daemon := range o.Tree.Daemons() {
		dir, name := filepath.Split(o.Tree.DaemonFile(daemon))
		paths = append(paths, (&Files{Dir: dir, Kept: []string{name}}).imports(false)...)
	}
	return paths
}
