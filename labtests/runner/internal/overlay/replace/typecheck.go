package replace

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// checkTests returns those of the candidates that do not type-check, and why.
// If the harness is among them, what it has from imported packages is unknown
// here, and only errors about the adapter's declarations count.
func (f *sorter) checkTests(candidates []string, harness bool) (map[string]error, error) {
	set := token.NewFileSet()
	var fixed []*ast.File
	for _, name := range f.Kept {
		if _, changed := f.Texts[name]; changed {
			continue
		}
		file, err := parser.ParseFile(set, filepath.Join(f.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		if file.Name.Name == f.Name {
			fixed = append(fixed, file)
		}
	}
	for name, text := range f.Texts {
		file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		fixed = append(fixed, file)
	}
	broken := map[string]error{}
	parsed := map[string]*ast.File{}
	for _, name := range candidates {
		file, err := parser.ParseFile(set, filepath.Join(f.Dir, name), nil, parser.SkipObjectResolution)
		switch {
		case err != nil:
			broken[name] = err
		case file.Name.Name != f.Name:
			broken[name] = fmt.Errorf("package %s instead of %s", file.Name.Name, f.Name)
		default:
			parsed[name] = file
		}
	}
	counts := func(string) bool { return true }
	if harness {
		counts = aboutDeclarations(fixed).MatchString
	}
	// A file may use what another declares, so a bad one can take others along.
	for {
		bad := typeErrors(set, fixed, parsed, counts)
		if len(bad) == 0 {
			return broken, nil
		}
		for name, err := range bad {
			broken[name] = err
			delete(parsed, name)
		}
	}
}

// aboutDeclarations matches errors about a name that nothing declares, or two
// files do, and about a type of these files.
func aboutDeclarations(files []*ast.File) *regexp.Regexp {
	names := []string{"^undefined: ", " redeclared ", " already declared "}
	for _, file := range files {
		for _, decl := range file.Decls {
			gen, ok := decl.(*ast.GenDecl)
			if !ok || gen.Tok != token.TYPE {
				continue
			}
			for _, spec := range gen.Specs {
				names = append(names, `type \*?`+spec.(*ast.TypeSpec).Name.Name+`\b`)
			}
		}
	}
	return regexp.MustCompile(strings.Join(names, "|"))
}

// noSelector matches the error of go/types for x.f if x has no f.
var noSelector = regexp.MustCompile(`\(type \*?(\w+) has no field or method `)

// typeErrors type-checks fixed and candidates as one package and returns the
// first error that counts of each candidate. Imports are not read: go/types lets pass
// whatever is done with a package that it could not import.
func typeErrors(set *token.FileSet, fixed []*ast.File, candidates map[string]*ast.File, counts func(message string) bool) map[string]error {
	all := slices.Clone(fixed)
	for _, name := range slices.Sorted(maps.Keys(candidates)) {
		all = append(all, candidates[name])
	}
	bad := map[string]error{}
	extended := extendedTypes(all)
	config := types.Config{
		Importer: noImports{},
		Error: func(err error) {
			var e types.Error
			if !errors.As(err, &e) || e.Soft || inImport(all, e.Pos) || !counts(e.Msg) {
				return
			}
			if match := noSelector.FindStringSubmatch(e.Msg); match != nil && extended[match[1]] {
				return
			}
			at := set.Position(e.Pos)
			name := filepath.Base(at.Filename)
			if _, ok := candidates[name]; ok && bad[name] == nil {
				bad[name] = fmt.Errorf("line %d: %s", at.Line, e.Msg)
			}
		},
	}
	for _, file := range all {
		rewrite.NameImports(file)
	}
	// What it returns has gone to config.Error too.
	_, _ = config.Check("raft", set, all, nil)
	return bad
}

// extendedTypes names the struct types that embed one of another package, such as
// 2025's Test with its tester.Config: what that one lends them is not known here.
func extendedTypes(files []*ast.File) map[string]bool {
	extended := map[string]bool{}
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			spec, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			if body, ok := spec.Type.(*ast.StructType); ok && slices.ContainsFunc(body.Fields.List, embedsImported) {
				extended[spec.Name.Name] = true
			}
			return true
		})
	}
	return extended
}

func embedsImported(field *ast.Field) bool {
	embedded := field.Type
	if star, ok := embedded.(*ast.StarExpr); ok {
		embedded = star.X
	}
	_, ok := embedded.(*ast.SelectorExpr)
	return ok && len(field.Names) == 0
}

type noImports struct{}

func (noImports) Import(path string) (*types.Package, error) {
	return nil, fmt.Errorf("%s is not read", path)
}

func inImport(files []*ast.File, pos token.Pos) bool {
	for _, file := range files {
		for _, spec := range file.Imports {
			if spec.Pos() <= pos && pos <= spec.End() {
				return true
			}
		}
	}
	return false
}
