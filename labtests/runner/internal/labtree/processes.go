package labtree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The functions of this file find the parts of a harness since 2025 by what they do, so that
// a later year may rename and move them.

// labImports returns the directories, relative to Src, of the lab's packages that the package
// in dir imports, directly or not. Test files of imported packages do not count.
func (t *Tree) labImports(dir string) []string {
	var found []string
	for queue := [][]sourceFile{parseDir(dir)}; len(queue) > 0; queue = queue[1:] {
		for _, path := range importsOf(queue[0]) {
			rel, ok := strings.CutPrefix(path, t.Import+"/")
			if t.Import == "" {
				ok = isDir(filepath.Join(t.Src, path))
			}
			if ok && !slices.Contains(found, rel) {
				found = append(found, rel)
				queue = append(queue, t.parseLibrary(rel))
			}
		}
	}
	return found
}

func (t *Tree) parseLibrary(rel string) []sourceFile {
	return slices.DeleteFunc(parseDir(filepath.Join(t.Src, rel)), func(f sourceFile) bool { return isTestFile(f.name) })
}

// readTester finds the tester, which is the package that declares Persister. It reports whether
// the tester starts its servers as processes.
func (t *Tree) readTester() (processes bool) {
	imports := t.labImports(t.Raft)
	if i := slices.IndexFunc(imports, func(rel string) bool {
		return slices.ContainsFunc(t.parseLibrary(rel), func(f sourceFile) bool { return slices.Contains(declaredNames(f.File), "Persister") })
	}); i >= 0 && !slices.Contains(imports, "tester1") {
		t.moved["tester1"] = imports[i]
	}
	tester := t.Directory("tester1")
	return slices.ContainsFunc(parseDir(t.Raft), func(f sourceFile) bool { return declaresFunc(f.File, processEntry) }) ||
		len(t.namedPrograms(t.Raft)) > 0 && slices.ContainsFunc(append(t.labImports(filepath.Join(t.Src, tester)), tester), func(rel string) bool {
			return slices.Contains(importsOf(t.parseLibrary(rel)), "os/exec")
		})
}

// processEntry is the harness function by which a server process of 2026 starts its Raft.
const processEntry = "NewRfsrv"

// declaredNames returns the package-level names of a file, and the receivers of its methods.
func declaredNames(file *ast.File) []string {
	var names []string
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			name := decl.Name
			if decl.Recv != nil && len(decl.Recv.List) > 0 {
				receiver := decl.Recv.List[0].Type
				if star, ok := receiver.(*ast.StarExpr); ok {
					receiver = star.X
				}
				name, _ = receiver.(*ast.Ident)
			}
			if name != nil {
				names = append(names, name.Name)
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names = append(names, spec.Name.Name)
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						names = append(names, name.Name)
					}
				}
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" || name == "init" })
}

// DaemonFile returns the source file of a server's program: NAME.go in main, or in another
// directory below src.
func (t *Tree) DaemonFile(name string) string {
	usual := filepath.Join(t.Src, "main", name+".go")
	if isFile(usual) {
		return usual
	}
	for _, dir := range subdirectories(t.Src) {
		if file := filepath.Join(dir, name+".go"); isMain(file) {
			return file
		}
	}
	return usual
}

// namedPrograms returns the programs whose names the package in dir has in string literals.
func (t *Tree) namedPrograms(dir string) []string {
	programs := map[string]bool{}
	for _, sub := range subdirectories(t.Src) {
		files, _ := GoFiles(sub)
		for _, name := range files {
			programs[strings.TrimSuffix(name, ".go")] = true
		}
	}
	var names []string
	for _, f := range parseDir(dir) {
		ast.Inspect(f.File, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				if name, _ := strconv.Unquote(literal.Value); programs[name] && !slices.Contains(names, name) && isMain(t.DaemonFile(name)) {
					names = append(names, name)
				}
			}
			return true
		})
	}
	return names
}

// Daemons are the names of the programs whose processes are the servers of the package to test:
// those that the package names, and those of 2026 if the checkout has them. Part 5D has students
// change the harness to start another program.
func (t *Tree) Daemons() []string {
	usual := []string{t.Package + "1d"}
	if t.entry != nil && t.entry.Daemons != "" {
		usual = strings.Fields(t.entry.Daemons)
	}
	named := t.namedPrograms(t.Dir)
	if named == nil && t.Name() == "lock" { // its tests use the harness of the package above
		named = t.namedPrograms(filepath.Dir(t.Dir))
	}
	if named != nil && slices.ContainsFunc(usual, func(name string) bool { return !isFile(t.DaemonFile(name)) }) {
		return named
	}
	return append(usual, slices.DeleteFunc(named, func(name string) bool { return slices.Contains(usual, name) })...)
}

func subdirectories(dir string) []string {
	entries, _ := os.ReadDir(dir) // an unreadable directory has no programs
	var dirs []string
	for _, entry := range entries {
		if entry.IsDir() {
			dirs = append(dirs, filepath.Join(dir, entry.Name()))
		}
	}
	return dirs
}

// parseFile returns what parses of a Go file, which may be nothing.
func parseFile(path string) *ast.File {
	if file, _ := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution); file != nil {
		return file
	}
	return &ast.File{Name: &ast.Ident{}}
}

func isMain(path string) bool { return parseFile(path).Name.Name == "main" }
