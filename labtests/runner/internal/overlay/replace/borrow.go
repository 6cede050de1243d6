package replace

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// borrow lets the lab's own files keep what they use of the student's beyond
// what the lab asks for: many students call their debug printer from config.go
// and test_test.go, too. Only the declarations that are missed are copied, and what they
// need in turn. If all of it is not to be had nothing is copied, and go says
// what is missing. The candidates are other files that may stay.
func (f *sorter) borrow(harness, candidates []string) {
	if f.Texts["util.go"] != utilText {
		f.borrowFrom(harness, candidates)
		return
	}
	theirs := f.withoutPrinter()
	lenders := theirs.borrowFrom(harness, candidates)
	if lenders == nil {
		return
	}
	// Pontoon's printer stays if it fits better, or as well while the checkout's may depend on the replaced Make.
	ownErrors, theirErrors := f.countBroken(harness, candidates), theirs.countBroken(harness, candidates)
	if theirErrors < ownErrors || (theirErrors == ownErrors && !needsSetUp(lenders)) {
		*f.Files = *theirs.Files
	}
}

// withoutPrinter returns a copy of f without Pontoon's Debug and DPrintf, so that the checkout's own are missing.
func (f *sorter) withoutPrinter() *sorter {
	files := *f.Files
	files.Texts = maps.Clone(f.Texts)
	if files.Texts["util.go"] == utilText {
		files.Texts["util.go"] = "package " + f.Name + "\n"
	}
	return &sorter{&files, f.wanted, f.keepInit}
}

// countBroken returns the number of files that do not type-check. Those of the harness count more than all others.
func (f *sorter) countBroken(harness, candidates []string) int {
	ofHarness := len(f.complaints(harness, candidates, anyError))
	return ofHarness*len(candidates) + len(f.complaints(slices.Concat(harness, candidates), nil, anyError))
}

// needsSetUp reports whether a variable was lent. Even one with an initial value, such as an empty map, may be filled by Make.
func needsSetUp(lenders []*lender) bool {
	for _, l := range lenders {
		for _, loan := range l.lent {
			if _, isVariable := loan.node.(*ast.ValueSpec); isVariable {
				return true
			}
		}
	}
	return false
}

// borrowFrom copies what is missing, and returns the lenders. It returns nil if it has copied nothing.
func (f *sorter) borrowFrom(harness, candidates []string) []*lender {
	wantsConfig := slices.Contains(f.wanted, "Config") // of the controller: what is called of it is not known here
	if !wantsConfig && f.missing(harness, candidates) == "" {
		return nil
	}
	own, lenders := maps.Clone(f.Texts), f.lenders(slices.Concat(harness, candidates))
	for _, l := range lenders {
		if methods := l.methods("Config"); wantsConfig && methods != nil {
			l.lent = methods
			f.addCopy(l)
		}
	}
	if !f.borrowMissing(lenders, harness, candidates) {
		f.Texts, f.Added = own, nil
		return nil
	}
	f.borrowInits(lenders, harness, candidates)
	return lenders
}

// borrowMissing copies declarations until no name is missing. It reports whether the lenders had them all.
func (f *sorter) borrowMissing(lenders []*lender, harness, candidates []string) bool {
	seen := map[string]bool{}
	for {
		name := f.missing(harness, candidates)
		if name == "" {
			return true
		}
		i := slices.IndexFunc(lenders, func(l *lender) bool { return l.lend(name) })
		if i < 0 || seen[name] {
			return false
		}
		seen[name] = true
		f.addCopy(lenders[i])
	}
}

// addCopy adds or updates the file with the declarations that l has lent.
func (f *sorter) addCopy(l *lender) {
	f.Texts[l.copy] = l.copied()
	if !slices.Contains(f.Added, l.copy) {
		f.Added = append(f.Added, l.copy)
	}
}

// unknown is said of a name that nothing declares, and of a constant Debug that
// the student has made a function.
var unknown = regexp.MustCompile(`(?:undefined: |cannot call (?:non-function )?)(\w+)(?:$| \()`)

// missing is a name that the harness, or something borrowed, uses and that
// nothing declares; "" if there is none.
func (f *sorter) missing(harness, candidates []string) string {
	bad := f.complaints(harness, candidates, unknown)
	for _, name := range slices.Sorted(maps.Keys(bad)) {
		return unknown.FindStringSubmatch(bad[name].Error())[1]
	}
	return ""
}

// inside is said of a harness that looks into the student's Raft.
var inside = regexp.MustCompile(`type \*?(Raft|RaftKV|KVServer) has no field or method`)

// reaching has a sentence for each of the lab's own files that was changed so
// that it needs the student's work.
func (f *sorter) reaching(harness []string) []string {
	var all []string
	bad := f.complaints(harness, nil, inside)
	for _, name := range slices.Sorted(maps.Keys(bad)) {
		if own, borrowed := strings.CutPrefix(name, "pontoon_"); borrowed {
			all = append(all, fmt.Sprintf("the tests use code in %s that needs the internals of your own Raft or service: remove that call, or test your own code with -impl own", own))
			continue
		}
		all = append(all, fmt.Sprintf("%s is a part of the lab, but uses what only your own code has (%v): remove that use, or test your own code with -impl own", name, bad[name]))
	}
	return all
}

// complaints has the first type error that matches of each of the harness's
// files and of what was borrowed. The candidates are there, and not asked. Of what does not
// parse go will speak, if it gets to see it.
func (f *sorter) complaints(harness, candidates []string, match *regexp.Regexp) map[string]error {
	set := token.NewFileSet()
	files := map[string]*ast.File{}
	for _, name := range slices.Concat(harness, candidates, slices.Collect(maps.Keys(f.Texts))) {
		text, err := f.Read(name)
		if err != nil {
			continue
		}
		if file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution); err == nil && file.Name.Name == f.Name {
			files[name] = file
		}
	}
	bad := typeErrors(set, nil, files, match.MatchString)
	maps.DeleteFunc(bad, func(name string, _ error) bool {
		return !slices.Contains(harness, name) && !slices.Contains(f.Added, name)
	})
	return bad
}

// lender is a file that others stand in for.
type lender struct {
	copy string // the name of the file with what is lent
	text []byte
	set  *token.FileSet
	file *ast.File
	lent []loan
}

// loan is a declaration, or a part of a group's with the word that goes before.
type loan struct {
	word string
	node ast.Node
}

// lenders are the files that do not stay, as far as they parse.
func (f *sorter) lenders(stay []string) []*lender {
	var all []*lender
	names, _ := labtree.GoFiles(f.Dir)
	for _, name := range names {
		if slices.Contains(stay, name) || !rewrite.IsBuilt(f.Dir, name) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(f.Dir, name))
		if err != nil {
			continue
		}
		l := &lender{copy: "pontoon_" + name, text: text, set: token.NewFileSet()}
		if l.file, err = parser.ParseFile(l.set, name, text, 0); err == nil && l.file.Name.Name == f.Name {
			all = append(all, l)
		}
	}
	return all
}

// lend adds the declaration of name to what is copied; false if there is none.
func (l *lender) lend(name string) bool {
	before := len(l.lent)
	l.lent = append(l.lent, l.methods(name)...)
	for _, decl := range l.file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil && decl.Name.Name == name {
				l.lent = append(l.lent, loan{"", decl})
			}
		case *ast.GenDecl:
			i := slices.IndexFunc(decl.Specs, func(spec ast.Spec) bool { return declares(spec, name) })
			switch {
			case i >= 0 && decl.Tok == token.CONST: // it may count on those before it
				l.lent = append(l.lent, loan{"", decl})
			case i >= 0:
				l.lent = append(l.lent, loan{decl.Tok.String() + " ", decl.Specs[i]})
			}
		}
	}
	return len(l.lent) > before
}

// methods are those of a type, which come with it.
func (l *lender) methods(name string) (all []loan) {
	for _, decl := range l.file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && rewrite.ReceiverOf(fn) == name {
			all = append(all, loan{"", fn})
		}
	}
	return all
}

func declares(spec ast.Spec, name string) bool {
	switch spec := spec.(type) {
	case *ast.TypeSpec:
		return spec.Name.Name == name
	case *ast.ValueSpec:
		return slices.ContainsFunc(spec.Names, func(id *ast.Ident) bool { return id.Name == name })
	}
	return false
}

// copied is a file with all that was lent, and the imports that it takes.
func (l *lender) copied() string {
	uses := map[string]bool{}
	var body strings.Builder
	// Variables are initialized, and init functions run, in the order of the source.
	byPosition := func(a, b loan) int { return int(a.node.Pos() - b.node.Pos()) }
	for _, loan := range slices.SortedFunc(slices.Values(l.lent), byPosition) {
		from, to := l.set.Position(loan.node.Pos()), l.set.Position(loan.node.End())
		fmt.Fprintf(&body, "\n%s%s\n", loan.word, l.text[from.Offset:to.Offset])
		loan.addQualifiers(uses)
	}
	var text strings.Builder
	text.WriteString("package " + l.file.Name.Name + "\n")
	rewrite.NameImports(l.file)
	for _, spec := range l.file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		name := path[strings.LastIndex(path, "/")+1:]
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if uses[name] {
			text.WriteString("\nimport " + name + " " + spec.Path.Value + "\n")
		}
	}
	return text.String() + body.String()
}

// addQualifiers adds the x of each x.Name in the declaration, unless its file declares x.
func (l loan) addQualifiers(names map[string]bool) {
	for n := range ast.Preorder(l.node) {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if ident, ok := selector.X.(*ast.Ident); ok && ident.Obj == nil {
				names[ident.Name] = true
			}
		}
	}
}
