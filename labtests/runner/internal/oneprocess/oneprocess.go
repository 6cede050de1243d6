// Package oneprocess plans the edits with which a lab whose servers are processes runs in one
// process. The harness keeps its own code: its calls of the operating system go to [Package],
// which simulates processes and sockets. The edits depend on the standard library's names and
// on labrpc's exported methods, not on the names or the files of the tester.
package oneprocess

import (
	"fmt"
	"go/ast"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Package is the package that the edits call.
const Package = "pontoon.dev/inject/clock/process"

// imported is its name in the edited files.
const imported = "pontoonprocess"

// Lab is what is compiled. Directories are absolute.
type Lab struct {
	Src    string // the directory that Import names
	Import string // the prefix of the lab's import paths
	Tested string // the package whose tests run
	Tester string // the package that starts the servers
	// Programs are the servers' main packages. Each directory has the name of its program.
	Programs []string
	// Library is the package with the adapter of a Raft that is not the student's, or "".
	Library string
	// Students reports whether students write the package in a directory.
	Students func(dir string) bool
	// Read returns the Go files of a package by their base names.
	Read func(dir string) map[string][]byte
}

// Edit replaces the bytes of a file between two offsets. It adds no line, except at the end.
type Edit struct {
	Dir, File string
	From, To  int
	Text      string
}

// Misfit is the reason why a lab needs real processes.
type Misfit string

func (m Misfit) Error() string { return string(m) }

func misfit(format string, args ...any) error { return Misfit(fmt.Sprintf(format, args...)) }

// Plan returns the edits for a lab, or a [Misfit].
func Plan(lab Lab) ([]Edit, error) {
	l, err := load(lab)
	if err != nil {
		return nil, err
	}
	for _, step := range []func() error{l.redirectSystem, l.connectNetwork, l.separateVariables, l.separateLoggers, l.registerPrograms} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	l.addChecks()
	l.watchRegistrations()
	var all []Edit
	for _, f := range l.files {
		if slices.ContainsFunc(f.edits, func(e Edit) bool { return strings.Contains(e.Text, imported) }) {
			f.insert(f.Name.End(), "; import "+imported+" "+strconv.Quote(Package))
		}
		all = append(all, f.edits...)
	}
	return all, nil
}

// registerPrograms turns each main package into one that the tests can import.
func (l *loaded) registerPrograms() error {
	for _, f := range l.files {
		if !f.pkg.program {
			continue
		}
		f.replace(f.Name, "pontoonprogram")
		if f.function("main") == nil {
			return misfit("%s has no function main", l.place(f.Pos()))
		}
		f.appendDecl(fmt.Sprintf("func init() { %s.Register(%q, main) }", imported, filepath.Base(f.pkg.dir)))
	}
	return nil
}

func (f *file) edit(from, to token.Pos, text string) {
	f.edits = append(f.edits, Edit{f.pkg.dir, f.name, f.lines.Offset(from), f.lines.Offset(to), text})
}

func (f *file) insert(at token.Pos, text string) { f.edit(at, at, text) }

func (f *file) replace(n ast.Node, text string) { f.edit(n.Pos(), n.End(), text) }

// wrap passes an expression through a function of Package.
func (f *file) wrap(expr ast.Expr, function string) {
	f.insert(expr.Pos(), imported+"."+function+"(")
	f.insert(expr.End(), ")")
}

// prepend inserts statements at the start of a block.
func (f *file) prepend(block *ast.BlockStmt, statements string) {
	f.insert(block.Lbrace+1, " "+statements+";")
}

func (f *file) appendDecl(text string) { f.insert(f.FileEnd, "\n"+text+"\n") }

func (f *file) source(n ast.Node) string {
	return string(f.text[f.lines.Offset(n.Pos()):f.lines.Offset(n.End())])
}

// function returns the file's function of a name, or nil.
func (f *file) function(name string) *ast.FuncDecl {
	for _, decl := range f.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name == name {
			return fn
		}
	}
	return nil
}

// place names a position as in raft1/raft.go:12.
func (l *loaded) place(pos token.Pos) string {
	at := l.set.Position(pos)
	return fmt.Sprintf("%s:%d", path.Join(filepath.Base(filepath.Dir(at.Filename)), filepath.Base(at.Filename)), at.Line)
}
