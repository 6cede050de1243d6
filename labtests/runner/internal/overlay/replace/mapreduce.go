package replace

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// Coordinator is what the year calls the coordinator's type.
func (s site) Coordinator() string {
	if _, err := os.Stat(filepath.Join(s.Src, "main", "mrmaster.go")); err == nil {
		return "Master"
	}
	return "Coordinator"
}

var socketName = regexp.MustCompile(`/var/tmp/[\w-]+-mr-`)

// Socket is the coordinator's, without the user's number, in the years whose script knows
// it. Since 2026 the programs are told.
func (s site) Socket() string {
	if s.Processes() {
		return ""
	}
	text, _ := os.ReadFile(filepath.Join(s.Src, labtree.MapReduceScript))
	return cmp.Or(string(socketName.Find(text)), "/var/tmp/5840-mr-")
}

// planApplications puts Pontoon's word count and inverted index into the programs of 2017 and 2018
// that the students complete. Their func main is the lab's.
func planApplications(tree *labtree.Tree) (*rewrite.Files, error) {
	f := &rewrite.Files{Dir: filepath.Join(tree.Src, "main"), Name: "main", Texts: map[string]string{}}
	for _, name := range []string{"wc.go", "ii.go"} {
		text, err := os.ReadFile(filepath.Join(f.Dir, name))
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
		if err != nil {
			return nil, err
		}
		var own *ast.FuncDecl
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Name.Name == "main" {
				own = fn
			}
		}
		if own == nil {
			return nil, fmt.Errorf("%s has no func main: restore it, it is a part of the lab that labrun needs", filepath.Join(f.Dir, name))
		}
		imports := []string{`"mapreduce"`, `"strconv"`, `"strings"`, `"unicode"`}
		if name == "ii.go" {
			imports = append(imports, `"slices"`)
		}
		for _, spec := range file.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			uses := func(ident *ast.Ident) bool {
				return own.Pos() <= ident.Pos() && ident.Pos() < own.End() && ident.Name == path.Base(imported)
			}
			if !slices.Contains(imports, spec.Path.Value) && slices.ContainsFunc(file.Unresolved, uses) {
				imports = append(imports, spec.Path.Value)
			}
		}
		f.Texts[name], err = execute("main.go.tmpl", map[string]any{
			"Imports": imports, "Index": name == "ii.go", "Main": string(text[own.Pos()-file.FileStart : own.End()-file.FileStart]),
		})
		if err != nil {
			return nil, err
		}
	}
	return f, nil
}
