package pace

import (
	"go/ast"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// recorder is a file, or a function in it, that may take the times of a history.
type recorder struct {
	*parsed
	name string // of the file
	code ast.Node
}

// findRecorders returns the code that may take the times of a history: the tests, the harness, and the
// packages of the tree that these import. Of the student's own code it returns as little as it can,
// because a line of logging there would shift the later readings, and so change the run.
func findRecorders(plan *rewrite.Plan) []recorder {
	var recorders, students []recorder
	for _, f := range plan.TestedAndBelow() {
		for _, file := range filesOf(f, f == plan.Tested) {
			if f.IsHarness(file.name) || file.importsChecker() {
				recorders = append(recorders, file)
			} else {
				students = append(students, file)
			}
		}
	}
	if plan.Tree.OfRaft() && !slices.ContainsFunc(recorders, recorder.importsChecker) {
		return nil
	}
	recorders = withImports(plan, recorders)
	return append(recorders, clockHelpers(students, recorders)...)
}

// filesOf returns the files of a package, apart from those that labrun has added.
func filesOf(f *rewrite.Files, withTests bool) []recorder {
	var files []recorder
	for _, p := range []*parsed{parse(f), {f.ParseExternalTests()}} {
		for _, name := range p.Names() {
			if withTests || !strings.HasSuffix(name, "_test.go") {
				files = append(files, recorder{p, name, p.Syntax[name]})
			}
		}
	}
	return files
}

// imports returns the import paths of the recorder's file.
func (r recorder) imports() []string {
	var paths []string
	for _, spec := range r.Syntax[r.name].Imports {
		if imported, err := strconv.Unquote(spec.Path.Value); err == nil {
			paths = append(paths, imported)
		}
	}
	return paths
}

// importsChecker reports whether the file imports the course's checker, by either of its names.
func (r recorder) importsChecker() bool {
	return slices.ContainsFunc(r.imports(), func(imported string) bool {
		return path.Base(imported) == "porcupine" || path.Base(imported) == "linearizability"
	})
}

// withImports adds the files of the tree's other packages that the recorders import, directly or not.
func withImports(plan *rewrite.Plan, recorders []recorder) []recorder {
	seen := map[string]bool{}
	for _, f := range plan.TestedAndBelow() {
		seen[f.Dir] = true
	}
	for i := 0; i < len(recorders); i++ {
		for _, imported := range recorders[i].imports() {
			rel := strings.TrimPrefix(imported, plan.Tree.Import+"/")
			dir := filepath.Join(plan.Tree.Src, rel)
			if seen[dir] || !filepath.IsLocal(rel) {
				continue
			}
			seen[dir] = true
			recorders = append(recorders, filesOf(plan.PackageIn(dir), false)...)
		}
	}
	return recorders
}

// clockHelpers returns the functions in the student's files that return a time, and that a recorder calls.
func clockHelpers(students, recorders []recorder) []recorder {
	called := map[string]bool{}
	for _, r := range recorders {
		ast.Inspect(r.code, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				called[rewrite.CalledName(call)] = true
			}
			return true
		})
	}
	var helpers []recorder
	for _, file := range students {
		for _, decl := range file.Syntax[file.name].Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && called[fn.Name.Name] && file.returnsTime(fn) {
				helpers = append(helpers, recorder{file.parsed, file.name, fn})
			}
		}
	}
	return helpers
}

// returnsTime reports whether the only result of a function has a type in which code keeps a time.
func (p *parsed) returnsTime(fn *ast.FuncDecl) bool {
	results, _ := p.TypesOf(fn.Type.Results)
	return len(results) == 1 && slices.Contains([]string{"int64", "time.Duration", "time.Time"}, results[0])
}
