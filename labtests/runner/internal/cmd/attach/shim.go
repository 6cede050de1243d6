package attach

import (
	"fmt"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/version"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/workspace"
	"pontoon.dev/labrun/internal/rustlib"
)

// shimDir is the name of the directory with the copy of go-shim. The underscore keeps it out of patterns such as ./...
const shimDir = "_pontoon"

// shimPath returns the directory of the copy. It is in the checkout's src, unless Raft's module lies below that.
func shimPath(tree *labtree.Tree) string {
	if tree.Layout == labtree.Modules && labtree.Within(tree.Src, tree.ModDir) {
		return filepath.Join(tree.ModDir, shimDir)
	}
	return filepath.Join(tree.Src, shimDir)
}

// shimCopy turns the packages of go-shim into packages of the checkout. That works in
// every layout, and needs no change to go.mod or GOPATH.
type shimCopy struct {
	tree      *labtree.Tree
	from, dir string
	language  string            // of go-shim, such as go1.27
	files     map[string][]byte // by path
	copied    map[string]bool   // packages, by their paths below from
}

func newShimCopy(tree *labtree.Tree, from string) (*shimCopy, error) {
	line, err := labtree.GoLine(filepath.Join(from, "go.mod"))
	if err != nil {
		return nil, err
	}
	c := &shimCopy{tree: tree, from: from, dir: shimPath(tree), language: version.Lang("go" + line), files: map[string][]byte{}, copied: map[string]bool{}}
	c.files[filepath.Join(c.dir, ".gitignore")] = stamp("#", []byte("*\n"))
	return c, nil
}

// addGoFile adds a Go file, and the packages of go-shim that it imports. language, if
// any, overrides the language version of the checkout's go.mod for this file.
func (c *shimCopy) addGoFile(to string, text []byte, language string) error {
	file, err := parser.ParseFile(token.NewFileSet(), to, text, parser.ImportsOnly)
	if err != nil {
		return err
	}
	for _, spec := range slices.Backward(file.Imports) {
		imported, _ := strconv.Unquote(spec.Path.Value)
		pkg, ok := strings.CutPrefix(imported, workspace.ShimModule+"/")
		if !ok {
			continue
		}
		if err := c.addPackage(pkg); err != nil {
			return err
		}
		text = slices.Concat(text[:spec.Path.Pos()-file.FileStart], []byte(strconv.Quote(c.importPath(filepath.Dir(to), pkg))), text[spec.Path.End()-file.FileStart:])
	}
	if language != "" {
		if text, err = requireLanguage(text, language); err != nil {
			return fmt.Errorf("%s: %w", to, err)
		}
	}
	c.files[to] = stamp("//", text)
	return nil
}

// importPath is how a file in dir imports the copy of a package.
func (c *shimCopy) importPath(dir, pkg string) string {
	switch c.tree.Layout {
	case labtree.Modules:
		return path.Join(c.tree.Module, filepath.ToSlash(relative(c.tree.ModDir, c.dir)), pkg)
	case labtree.GOPATH:
		return path.Join(c.tree.Import, shimDir, pkg)
	}
	rel := filepath.ToSlash(relative(dir, filepath.Join(c.dir, pkg)))
	if !strings.HasPrefix(rel, "..") {
		rel = "./" + rel
	}
	return rel
}

func (c *shimCopy) addPackage(pkg string) error {
	if c.copied[pkg] {
		return nil
	}
	c.copied[pkg] = true
	entries, err := os.ReadDir(filepath.Join(c.from, pkg))
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		kind := filepath.Ext(name)
		if kind != ".go" && kind != ".h" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(c.from, pkg, name))
		if err != nil {
			return err
		}
		if to := filepath.Join(c.dir, pkg, name); kind == ".h" {
			c.files[to] = stamp("//", text)
		} else if err := c.addGoFile(to, text, c.language); err != nil {
			return err
		}
	}
	return nil
}

// addLibrary adds the static library. Go's build cache does not look at libraries, so
// a Go file beside it holds its hash.
func (c *shimCopy) addLibrary(library rustlib.Library) error {
	archive, err := os.ReadFile(library.Path)
	if err != nil {
		return err
	}
	to := filepath.Join(c.dir, filepath.FromSlash(rustlib.ShimPath(runtime.GOOS, runtime.GOARCH)))
	c.files[to] = archive
	// labrun's library may have been built for musl, so only the linker can reject it.
	c.files[filepath.Join(filepath.Dir(to), "pontoon_musl.h")] = stamp("//", nil)
	c.files[filepath.Join(filepath.Dir(to), "hash.go")] = stamp("//", fmt.Appendf(nil, "package lib\n\n// Hash identifies the library.\nvar Hash = %q\n", library.Hash))
	return nil
}

var buildLine = regexp.MustCompile(`(?m)^//go:build .*$`)

// requireLanguage adds a Go version to a file's build constraint, which sets its language version.
func requireLanguage(text []byte, language string) ([]byte, error) {
	at := buildLine.FindIndex(text)
	if at == nil {
		return append([]byte("//go:build "+language+"\n\n"), text...), nil
	}
	own, err := constraint.Parse(string(text[at[0]:at[1]]))
	if err != nil {
		return nil, err
	}
	both := &constraint.AndExpr{X: &constraint.TagExpr{Tag: language}, Y: own}
	return slices.Concat(text[:at[0]], []byte("//go:build "+both.String()), text[at[1]:]), nil
}
