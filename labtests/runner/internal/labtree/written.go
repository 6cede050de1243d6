package labtree

import (
	"go/ast"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
)

// solutionCalls matches, for each package, the calls that a solution has and the course's skeleton lacks.
var solutionCalls = map[string]*regexp.Regexp{
	"mapreduce":   regexp.MustCompile(`^(mapF|reduceF)$`),
	"mr":          regexp.MustCompile(`(?i)^(mapf|reducef)|^(Rename|Create|CreateTemp|TempFile)$`),
	"kvsrv":       regexp.MustCompile(`^Call$`),
	"kvsrv1":      regexp.MustCompile(`^Call$`),
	"lock":        regexp.MustCompile(`^Put$`),
	"kvraft":      regexp.MustCompile(`^(Start|Call)$`),
	"kvraft1":     regexp.MustCompile(`^(Submit|Call)$`),
	"rsm":         regexp.MustCompile(`^Start$`),
	"shardctrler": regexp.MustCompile(`^Start$`),
	"shardkv":     regexp.MustCompile(`^Start$`),
	"shardkv1":    regexp.MustCompile(`^(Submit|Call|Put)$`),
}

// Written reports whether the package to test is more than the course's skeleton.
func (t *Tree) Written() bool {
	if Skeleton(t.Dir) != "" && !t.Attached {
		return false
	}
	calls, written := regexp.MustCompile(`^(Call|sendRequestVote)$`), false
	if t.entry != nil {
		calls = solutionCalls[t.entry.Name]
	}
	_ = filepath.WalkDir(t.Dir, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || calls == nil {
			return nil // an unreadable directory has no solution
		}
		if name := entry.Name(); dir != t.Dir && (name == "rsm" || name == "lock") {
			return filepath.SkipDir // another lab
		}
		for _, file := range parseDir(dir) {
			if isTestFile(file.name) || slices.Contains(t.Harness, file.name) || slices.Contains([]string{"config.go", "test.go", "proxy.go"}, file.name) {
				continue
			}
			ast.Inspect(file.File, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && calls.MatchString(calledName(call.Fun)) {
					written = true
				}
				fn, ok := n.(*ast.FuncDecl)
				return !ok || fn.Name.Name != "sendRequestVote" // Raft's skeleton has it, but does not call it
			})
		}
		return nil
	})
	return written
}

func calledName(fun ast.Expr) string {
	switch fun := fun.(type) {
	case *ast.SelectorExpr:
		return fun.Sel.Name
	case *ast.Ident:
		return fun.Name
	}
	return ""
}

// Order places the package to test among the labs of the course.
func (t *Tree) Order() int {
	switch {
	case t.entry == nil:
		return 30
	case t.entry.Name == "rsm":
		return 39 // before the service that uses it
	}
	return 10 * t.entry.Lab
}
