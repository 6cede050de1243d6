package oneprocess

import (
	"go/ast"
	"go/types"
	"strings"
)

// declaration is a package-level function, method, type, variable or constant.
type declaration struct {
	node ast.Node
	file *file
	// A server, or the tester, may get to it after initialization.
	inServer, inTester bool
}

// declarations lists the lab's declarations, and marks which process can reach each of them.
// A declaration reaches those that it names, and a type reaches its methods.
func (l *loaded) declarations() (all []*declaration, of map[types.Object]*declaration) {
	of = map[types.Object]*declaration{}
	methods := map[types.Object][]*declaration{}
	var mains, tests []*declaration
	add := func(f *file, node ast.Node, names ...*ast.Ident) *declaration {
		d := &declaration{node: node, file: f}
		all = append(all, d)
		for _, name := range names {
			if object := l.info.Defs[name]; object != nil {
				of[object] = d
			}
		}
		return d
	}
	for _, f := range l.files {
		for _, decl := range f.Decls {
			switch decl := decl.(type) {
			case *ast.FuncDecl:
				switch d := add(f, decl, decl.Name); {
				case decl.Recv != nil:
					receiver := f.pkg.types.Scope().Lookup(receiverType(decl))
					methods[receiver] = append(methods[receiver], d)
				case f.pkg.program && decl.Name.Name == "main":
					mains = append(mains, d)
				case strings.HasSuffix(f.name, "_test.go") && strings.HasPrefix(decl.Name.Name, "Test"):
					tests = append(tests, d)
				}
			case *ast.GenDecl:
				for _, spec := range decl.Specs {
					switch spec := spec.(type) {
					case *ast.TypeSpec:
						add(f, spec, spec.Name)
					case *ast.ValueSpec:
						add(f, spec, spec.Names...)
					}
				}
			}
		}
	}
	var reach func(roots []*declaration, mark func(*declaration) *bool)
	reach = func(roots []*declaration, mark func(*declaration) *bool) {
		for _, d := range roots {
			if d == nil || *mark(d) {
				continue
			}
			*mark(d) = true
			ast.Inspect(d.node, func(n ast.Node) bool {
				if ident, ok := n.(*ast.Ident); ok && l.info.Uses[ident] != nil {
					used := l.info.Uses[ident]
					reach([]*declaration{of[used]}, mark)
					reach(methods[used], mark)
				}
				return true
			})
		}
	}
	reach(mains, func(d *declaration) *bool { return &d.inServer })
	reach(tests, func(d *declaration) *bool { return &d.inTester })
	return all, of
}
