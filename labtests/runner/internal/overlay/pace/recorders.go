package pace

import (
	"go/ast"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// sourceFile is a file of a parsed package.
type sourceFile struct {
	*parsed
	name string
}

func (f sourceFile) syntax() *ast.File { return f.Syntax[f.name] }

// findRecorders returns the files that may take the times of a history: the tests, the harness, any file
// that imports the checker, and the packages of the tree that these import. The others are the remaining
// files of the packages under test. The Raft lab has no recorders unless a file imports the checker.
func findRecorders(plan *rewrite.Plan) (recorders, others []sourceFile) {
	for _, f := range plan.TestedAndBelow() {
		for _, file := range filesOf(f, f == plan.Tested) {
			if f.IsHarness(file.name) || file.importsChecker() {
				recorders = append(recorders, file)
			} else {
				others = append(others, file)
			}
		}
	}
	if plan.Tree.OfRaft() && !slices.ContainsFunc(recorders, sourceFile.importsChecker) {
		return nil, nil
	}
	return withImports(plan, recorders), others
}

// filesOf returns the files of a package, apart from those that labrun has added.
func filesOf(f *rewrite.Files, withTests bool) []sourceFile {
	var files []sourceFile
	for _, p := range []*parsed{parse(f), {f.ParseExternalTests()}} {
		for _, name := range p.Names() {
			if withTests || !strings.HasSuffix(name, "_test.go") {
				files = append(files, sourceFile{p, name})
			}
		}
	}
	return files
}

// imports returns the import paths of the file.
func (f sourceFile) imports() []string {
	var paths []string
	for _, spec := range f.syntax().Imports {
		if imported, err := strconv.Unquote(spec.Path.Value); err == nil {
			paths = append(paths, imported)
		}
	}
	return paths
}

// importsChecker reports whether the file imports the course's checker, by either of its names.
func (f sourceFile) importsChecker() bool {
	return slices.ContainsFunc(f.imports(), func(imported string) bool {
		return path.Base(imported) == "porcupine" || path.Base(imported) == "linearizability"
	})
}

// withImports adds the files of the tree's other packages that the recorders import, directly or not.
func withImports(plan *rewrite.Plan, recorders []sourceFile) []sourceFile {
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

// calledNames returns the names of the functions and methods that the files call.
func calledNames(files []sourceFile) map[string]bool {
	called := map[string]bool{}
	for _, file := range files {
		for n := range ast.Preorder(file.syntax()) {
			if call, ok := n.(*ast.CallExpr); ok {
				called[labtree.CalledName(call)] = true
			}
		}
	}
	return called
}

// returnsTime reports whether a result of a function has a type in which code keeps a time.
func (p *parsed) returnsTime(fn *ast.FuncDecl) bool {
	results, _ := p.TypesOf(fn.Type.Results)
	return slices.ContainsFunc(results, func(result string) bool {
		return result == "int64" || result == "time.Duration" || result == "time.Time"
	})
}
