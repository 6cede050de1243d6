package replace

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// planAdapter puts an adapter behind the harness. It follows the checkout's own Raft only if the usual adapter does
// not fit, because that Raft may be half-written. An error says what the harness needs and r lacks.
func (r Raft) planAdapter(tree *labtree.Tree, wishes []wish, wanted []string, keepInit bool) (*rewrite.Files, error) {
	sorted := func(adapter string, err error) (*sorter, error) {
		if err != nil {
			return nil, err
		}
		texts := map[string]string{"raft.go": adapter, "util.go": utilFor(tree)}
		if slices.Contains(tree.RaftHarness, "util.go") {
			delete(texts, "util.go")
		}
		f := &sorter{&rewrite.Files{Dir: tree.Raft, Name: tree.RaftPackage(), Texts: texts}, wanted, keepInit}
		return f, f.sort(tree.RaftHarness, nil)
	}
	f, err := sorted(r.adapter(tree, wishes))
	if err != nil {
		return nil, err
	}
	harness := slices.DeleteFunc(slices.Clone(tree.RaftHarness), func(name string) bool {
		return strings.HasSuffix(name, "_test.go") && !tree.OfRaft() // go does not compile it
	})
	if tree.OfRaft() && !f.callsMake(harness) {
		return nil, refusal(tree, "starts its servers without calling Make, which is the only constructor that "+r.Label()+" has", "call Make")
	}
	if tree.Year < 2025 && f.misfit(harness, anyError) != "" {
		s, own := shapeOf(tree), readOwnRaft(tree)
		if missing := s.addMembers(parse(f.Files).unknownMembers(harness, s.ApplyMsg), r, own); missing != nil {
			return nil, refusal(tree, "uses "+strings.Join(missing, ", ")+", which "+r.Label()+" does not have", "remove that use")
		}
		if f.misfit(harness, aboutTypes) != "" {
			s.useOwnTypes(own)
		}
		if f, err = sorted(r.adapterOf(s, tree, wishes)); err != nil {
			return nil, err
		}
		if why := f.misfit(harness, aboutCalls); why != "" {
			return nil, refusal(tree, "calls a method in a form that "+r.Label()+" does not have ("+why+")", "remove that call or give it the lab's form")
		}
	}
	for _, p := range tree.Make {
		if p.Role == labtree.Other {
			f.Broken = append(f.Broken, fmt.Sprintf("%s ignores the parameter %s %s of Make", r.Label(), p.Name, p.Type))
		}
	}
	return f.Files, nil
}

// refusal says what the harness needs, and which edit lets it do without.
func refusal(tree *labtree.Tree, need, remedy string) error {
	return fmt.Errorf("the harness in %s %s: %s, or test your own Raft with labrun test -impl own", tree.Raft, need, remedy)
}

// These match the errors of go/types.
var (
	aboutTypes = regexp.MustCompile(`mismatch|cannot use|invalid`)
	aboutCalls = regexp.MustCompile(`(variables? but|arguments in call to) \S*\b(Make|Start|GetState|Snapshot|Kill)\b|\.(Snapshot|Kill)\(.*used as value`)
)

// misfit returns the first type error of the harness that matches, or "".
func (f *sorter) misfit(harness []string, match *regexp.Regexp) string {
	bad := f.complaints(harness, f.Kept, match)
	if len(bad) == 0 {
		return ""
	}
	name := slices.Min(slices.Collect(maps.Keys(bad)))
	return strings.TrimPrefix(name, "pontoon_") + ", " + strings.Join(strings.Fields(bad[name].Error()), " ")
}

// callsMake reports whether the harness, or a helper that it has borrowed, uses the adapter. Otherwise its tests could
// pass on a borrowed or imported Raft.
func (f *sorter) callsMake(harness []string) bool {
	return slices.ContainsFunc(slices.Concat(harness, f.Added), func(name string) bool {
		text, _ := f.Read(name)
		file, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
		if err != nil {
			return false
		}
		if file.Name.Name != f.Name && strings.Contains(string(text), ".Make(") {
			return true // from a package of tests
		}
		return slices.ContainsFunc(file.Unresolved, func(ident *ast.Ident) bool { return ident.Name == "Make" })
	})
}

// unknownMembers returns what some files use of Raft and of its messages that the adapter does not declare.
func (p *parsed) unknownMembers(files []string, message string) []wish {
	var all []wish
	called := map[ast.Expr]bool{}
	for _, file := range files {
		if p.Syntax[file] == nil {
			continue
		}
		for node := range ast.Preorder(p.Syntax[file]) {
			if call, ok := node.(*ast.CallExpr); ok {
				called[call.Fun] = true
			}
			selector, ok := node.(*ast.SelectorExpr)
			if !ok || p.Info.Uses[selector.Sel] != nil {
				continue
			}
			t := p.Info.TypeOf(selector.X)
			w := wish{
				field: rewrite.IsNamed(t, "", message), called: called[selector], name: selector.Sel.Name,
				at: fmt.Sprint(file, ":", p.Set.Position(selector.Sel.Pos()).Line),
			}
			isNew := !slices.ContainsFunc(all, func(old wish) bool { return old.field == w.field && old.name == w.name })
			if isNew && p.declares(t) && (w.field || rewrite.IsNamed(t, "", "Raft")) {
				all = append(all, w)
			}
		}
	}
	return all
}

// utilFor returns the util.go that goes with an adapter. It is empty if the harness has the debug printer itself.
func utilFor(tree *labtree.Tree) string {
	declared := map[string]bool{}
	for _, name := range tree.RaftHarness {
		if file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(tree.Raft, name), nil, parser.SkipObjectResolution); err == nil {
			for _, decl := range file.Decls {
				addNames(declared, decl)
			}
		}
	}
	if declared["Debug"] || declared["DPrintf"] || tree.RaftPackage() != "raft" {
		return "package " + tree.RaftPackage() + "\n"
	}
	return utilText
}
