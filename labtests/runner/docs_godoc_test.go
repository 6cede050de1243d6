package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// qualifiedName matches package.Name, Type.Member and package.Type.Member.
var qualifiedName = regexp.MustCompile(`^(\w+)(?:\.[A-Z]\w*)+`)

// goDocNames has the names that go doc finds, with and without their package. A method that is promoted
// from another package compiles, but is not among them.
type goDocNames map[string]bool

func serviceNames(t *testing.T) goDocNames {
	names := goDocNames{}
	for dir := range strings.FieldsSeq("cluster raft raft/rafttest storage transport metrics rsm etcd") {
		paths, _ := filepath.Glob(filepath.Join(root(t), "go-shim", dir, "*.go"))
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			names.addFile(file)
		}
	}
	return names
}

func (names goDocNames) addFile(file *ast.File) {
	names[file.Name.Name] = true
	add := func(prefix string, identifiers ...*ast.Ident) {
		for _, identifier := range identifiers {
			names[prefix+identifier.Name] = true
			names[file.Name.Name+"."+prefix+identifier.Name] = true
		}
	}
	ast.FileExports(file)
	var owner string // the type whose fields are being visited
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.TypeSpec:
			add("", node.Name)
			owner = node.Name.Name + "."
			return true
		case *ast.Field:
			add(owner, node.Names...)
		case *ast.ValueSpec:
			add("", node.Names...)
		case *ast.FuncDecl:
			add(receiverPrefix(node), node.Name)
		default:
			return true
		}
		return false
	})
}

// receiverPrefix returns "Type." for a method, and "" for a function.
func receiverPrefix(function *ast.FuncDecl) string {
	if function.Recv != nil {
		for node := range ast.Preorder(function.Recv.List[0].Type) {
			if identifier, ok := node.(*ast.Ident); ok {
				return identifier.Name + "."
			}
		}
	}
	return ""
}

// missing returns the names on a page that begin with a known package or type, and that go doc does not find.
func (names goDocNames) missing(page string) (missing []string) {
	for _, span := range codeSpan.FindAllStringSubmatch(fencedBlock.ReplaceAllString(page, ""), -1) {
		m := qualifiedName.FindStringSubmatch(span[1])
		if m != nil && names[m[1]] && !names[m[0]] {
			missing = append(missing, m[0])
		}
	}
	return missing
}

func TestDocumentsUseNamesThatGoDocFinds(t *testing.T) {
	names := serviceNames(t)
	const sample = "`Server.Propose`, `raft.Node.Propose(ctx)`, `Config.Dir`, `cluster.Node`, `io.Reader`"
	if got := fmt.Sprint(names.missing(sample)); got != "[Server.Propose cluster.Node]" {
		t.Fatalf("the check reports %s", got)
	}
	for _, page := range pages(t, root(t)) {
		if page != "README.md" && !strings.HasPrefix(page, "docs/") {
			continue
		}
		for _, name := range names.missing(read(t, filepath.Join(root(t), page))) {
			t.Errorf("%s: go doc does not find %s: name the type that declares it", page, name)
		}
	}
}
