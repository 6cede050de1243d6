package replace

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// dropStrayMethods leaves out the methods of replaced types, such as Raft, that a student has put into
// the harness's files, unless they also compile with the replacement. Line numbers stay.
func (f *sorter) dropStrayMethods(candidates []string) {
	for { // removing one method breaks those that call it
		p := f.parseWithReplacement(candidates)
		name, method := p.firstStrayMethod(f.Kept)
		if method == nil {
			return
		}
		f.Texts[name] = p.without(name, method)
	}
}

// mixedPackage is the harness and the tests, parsed together with the replacement.
type mixedPackage struct {
	set      *token.FileSet
	ordered  []*ast.File // the replacement first, so that a duplicate is an error in the harness
	files    map[string]*ast.File
	texts    map[string]string
	replaced map[string]bool // the names that the replacement declares
}

func (f *sorter) parseWithReplacement(candidates []string) *mixedPackage {
	p := &mixedPackage{
		set: token.NewFileSet(), files: map[string]*ast.File{}, texts: map[string]string{}, replaced: map[string]bool{},
	}
	replacement := f.Replaced()
	for _, name := range slices.Concat(replacement, f.Kept, candidates) {
		text, err := f.Read(name)
		if err != nil {
			continue
		}
		file, err := parser.ParseFile(p.set, name, text, 0)
		if err != nil || file.Name.Name != f.Name {
			continue // checkTests reports it
		}
		rewrite.NameImports(file)
		p.ordered = append(p.ordered, file)
		p.files[name] = file
		p.texts[name] = string(text)
		if slices.Contains(replacement, name) {
			for _, decl := range file.Decls {
				addNames(p.replaced, decl)
			}
		}
	}
	return p
}

// firstStrayMethod returns a method to leave out and its file, or nil.
func (p *mixedPackage) firstStrayMethod(harness []string) (string, *ast.FuncDecl) {
	for _, name := range harness {
		if p.files[name] == nil {
			continue
		}
		for _, decl := range p.files[name].Decls {
			method, ok := decl.(*ast.FuncDecl)
			if ok && p.replaced[rewrite.ReceiverOf(method)] && p.isStray(method) {
				return name, method
			}
		}
	}
	return "", nil
}

func (p *mixedPackage) isStray(method *ast.FuncDecl) bool {
	messages := p.errorsIn(method)
	switch {
	case len(messages) == 0:
		return false
	case slices.ContainsFunc(messages, func(m string) bool { return !unknown.MatchString(m) }):
		return true // it needs the student's fields, or the replacement has this method too
	default:
		return !p.selects(method.Name.Name) // if it is used, borrow supplies the names that it lacks
	}
}

// errorsIn returns the type errors inside a declaration.
func (p *mixedPackage) errorsIn(decl ast.Decl) []string {
	var messages []string
	config := types.Config{Importer: noImports{}, Error: func(err error) {
		var e types.Error
		if errors.As(err, &e) && !e.Soft && encloses(decl, e.Pos) {
			messages = append(messages, e.Msg)
		}
	}}
	_, _ = config.Check("raft", p.set, p.ordered, nil) // config.Error gets every error
	return messages
}

func encloses(node ast.Node, pos token.Pos) bool { return node.Pos() <= pos && pos < node.End() }

// selects reports whether any file has an expression x.name.
func (p *mixedPackage) selects(name string) bool {
	for _, file := range p.ordered {
		for node := range ast.Preorder(file) {
			if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == name {
				return true
			}
		}
	}
	return false
}

// without returns a file with empty lines in place of a method. Imports that only the method used become blank.
func (p *mixedPackage) without(name string, method *ast.FuncDecl) string {
	file, text := p.files[name], p.texts[name]
	usedInside, usedOutside := map[string]bool{}, map[string]bool{}
	for _, ident := range file.Unresolved {
		if encloses(method, ident.Pos()) {
			usedInside[ident.Name] = true
		} else {
			usedOutside[ident.Name] = true
		}
	}
	from, to := method.Pos()-file.FileStart, method.End()-file.FileStart
	text = text[:from] + strings.Repeat("\n", strings.Count(text[from:to], "\n")) + text[to:]
	for _, spec := range slices.Backward(file.Imports) {
		if as := importedAs(spec); usedInside[as] && !usedOutside[as] {
			text = text[:spec.Pos()-file.FileStart] + "_ " + text[spec.Path.Pos()-file.FileStart:]
		}
	}
	return text
}

func importedAs(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(strings.Trim(spec.Path.Value, "\"`"))
}
