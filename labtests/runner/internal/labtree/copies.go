package labtree

import (
	"cmp"
	"go/ast"
	"slices"
)

// usualNames are the names that the course gives its files.
var usualNames = []string{
	"config.go", "persister.go", "test_test.go", "test.go", "server.go", "proxy.go", "raft_test.go", "raft.go", "util.go", "client.go", "common.go",
}

// withoutCopies leaves out the files that repeat another file, such as "config 2.go". Of such files it keeps
// the one with the usual name, and otherwise the one with the shortest name.
func withoutCopies(files []sourceFile) []sourceFile {
	rank := func(f sourceFile) int {
		if slices.Contains(usualNames, f.name) {
			return 0
		}
		return len(f.name)
	}
	var originals []sourceFile
	for _, f := range slices.SortedStableFunc(slices.Values(files), func(a, b sourceFile) int { return cmp.Compare(rank(a), rank(b)) }) {
		if rank(f) == 0 || !slices.ContainsFunc(originals, f.repeats) {
			originals = append(originals, f)
		}
	}
	return filter(files, func(f sourceFile) bool { return slices.Contains(originals, f) })
}

// repeats reports whether another file has most of the file's declarations too. A copy may have been edited since.
func (f sourceFile) repeats(other sourceFile) bool {
	own, others := f.declarations(), other.declarations()
	shared := 0
	for name := range own {
		if others[name] {
			shared++
		}
	}
	return f.Name.Name == other.Name.Name && 2*shared > len(own)
}

// declarations returns the file's package-level names, and its methods as Type.Name.
func (f sourceFile) declarations() map[string]bool {
	names := map[string]bool{}
	for name := range f.Scope.Objects {
		names[name] = true
	}
	for _, decl := range f.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
			names[receiverOf(fn)+"."+fn.Name.Name] = true
		}
	}
	return names
}
