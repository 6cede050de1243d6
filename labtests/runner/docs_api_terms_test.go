package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The API reference consists of the importable packages of go-shim, the C headers and these crates.
// Exported names need no exception: terms match whole words only, and not inside backquotes, Go's doc
// links, or the exported names of the same Go file.
var (
	publicCrates = []string{"core", "store", "lab"}
	// publicModules are the files whose //! comments rustdoc shows.
	publicModules = []string{"lib.rs", "simulated.rs"}
)

var (
	mainPackage    = regexp.MustCompile(`(?m)^package main$`)
	goName         = regexp.MustCompile(`\[[\w.]+\]|\b[A-Z]\w*`) // a doc link, or possibly an exported name
	cComment       = regexp.MustCompile(`(?s)/\*.*?\*/|//[^\n]*`)
	commentMarker  = regexp.MustCompile(`(?m)^[ \t]*(//[/!]?|/?\*)`)
	rustPublicBody = regexp.MustCompile(`^pub (enum|trait) `) // its variants and methods have no pub of their own
)

// keepRanges returns the comments in these byte ranges of source, each on its original line.
func keepRanges(source string, ranges [][]int) string {
	slices.SortFunc(ranges, slices.Compare)
	var text strings.Builder
	end := 0
	for _, r := range ranges {
		text.WriteString(strings.Repeat("\n", strings.Count(source[end:r[0]], "\n")))
		text.WriteString(commentMarker.ReplaceAllString(source[r[0]:r[1]], ""))
		end = r[1]
	}
	return text.String()
}

// goReference returns the comments of a Go file that go doc -all shows.
func goReference(t *testing.T, path, source string) string {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.FileExports(file)
	var ranges [][]int
	names := map[string]bool{}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			return node.Recv == nil || hasExportedReceiver(node)
		case *ast.BlockStmt:
			return false
		case *ast.Ident:
			names[node.Name] = node.IsExported()
		case *ast.CommentGroup:
			ranges = append(ranges, []int{files.Position(node.Pos()).Offset, files.Position(node.End()).Offset})
		}
		return true
	})
	return goName.ReplaceAllStringFunc(keepRanges(source, ranges), func(word string) string {
		if names[word] || word[0] == '[' {
			return "_"
		}
		return word
	})
}

func hasExportedReceiver(method *ast.FuncDecl) bool {
	for node := range ast.Preorder(method.Recv.List[0].Type) {
		if name, ok := node.(*ast.Ident); ok {
			return name.IsExported()
		}
	}
	return false
}

// cReference returns all comments of a header.
func cReference(source string) string {
	return keepRanges(source, cComment.FindAllStringIndex(source, -1))
}

// rustReference returns the doc comments of the pub items in a file that rustfmt has formatted.
func rustReference(path, source string) string {
	var ranges, pending [][]int
	inPublicBody, end := false, 0
	for _, line := range strings.SplitAfter(source, "\n") {
		at := []int{end, end + len(line)}
		end += len(line)
		switch code := strings.TrimSpace(line); {
		case strings.HasPrefix(code, "//!") && slices.Contains(publicModules, filepath.Base(path)):
			ranges = append(ranges, at)
		case strings.HasPrefix(code, "///"):
			pending = append(pending, at)
		case !strings.HasPrefix(code, "#[") && !strings.HasPrefix(code, "//"):
			if inPublicBody || strings.HasPrefix(code, "pub ") {
				ranges = append(ranges, pending...)
			}
			pending = nil
			inPublicBody = rustPublicBody.MatchString(line) || inPublicBody && !strings.HasPrefix(line, "}")
		}
	}
	return keepRanges(source, ranges)
}

func TestDocumentsOfTheAPIUseStandardTerms(t *testing.T) {
	root := root(t)
	files := sourceFiles(t, root)
	check := func(part string, reference func(path, source string) string) {
		words := 0
		for path, source := range files {
			if !strings.HasPrefix(path, part) {
				continue
			}
			text := reference(path, source)
			words += len(strings.Fields(text))
			for _, problem := range nonstandardTerms(text) {
				t.Errorf("%s:%s", path, problem)
			}
		}
		if words == 0 {
			t.Errorf("%s has no doc comments: update the lists in this file", part)
		}
	}
	check("go-shim/", func(path, source string) string {
		if !isProductFile(path, ".go") || strings.Contains(path, "/internal/") || mainPackage.MatchString(source) {
			return ""
		}
		return goReference(t, path, source)
	})
	for _, name := range publicCrates {
		check("rust/"+name+"/src/", rustReference)
	}
	check("include/", func(_, source string) string { return cReference(source) })
}

func TestDocumentsOfTheAPIExcludeNamesAndPrivateComments(t *testing.T) {
	const goSource = `// Package p has a folder.
package p

// T is under
// way, unlike ErrDamaged.
type T struct {
	A int // a ticket
	b int // a seat
}

// M is refused.
func (*T) M() {} // an heir

// M is damaged.
func (u) M() {}

// f is damaged.
func f() {}

// Folder is not a [Seat].
type Folder int
`
	const rustSource = "//! A folder.\n" +
		"/// Like [`Folder`](Folder), but damaged.\n#[derive(Clone)]\npub enum E {\n    /// A ticket.\n    A,\n}\n" +
		"pub struct S {\n    /// A seat.\n    a: u8,\n    /// An heir.\n    pub b: u8,\n}\n" +
		"/// Refused.\npub(crate) fn f() {}\n"
	const cSource = "/* Under\n * way. */\nint folder; // PONTOON_SEAT, `ticket`\n// Damaged.\n"
	for _, c := range []struct{ text, want string }{
		{goReference(t, "p.go", goSource), `11: "refused" 4: "under\n way" 7: "ticket" 1: "folder"`},
		{rustReference("lib.rs", rustSource), `11: "heir" 5: "ticket" 2: "damaged" 1: "folder"`},
		{rustReference("private.rs", rustSource), `11: "heir" 5: "ticket" 2: "damaged"`},
		{cReference(cSource), `1: "Under\n way" 4: "Damaged"`},
	} {
		var found []string
		for _, problem := range nonstandardTerms(c.text) {
			place, _, _ := strings.Cut(problem, ": use ")
			found = append(found, place)
		}
		if got := strings.Join(found, " "); got != c.want {
			t.Errorf("got %s, want %s, in:\n%s", got, c.want, c.text)
		}
	}
}
