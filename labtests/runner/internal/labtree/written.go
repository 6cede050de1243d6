package labtree

import (
	"go/ast"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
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
			if t.isHarness(file) {
				continue
			}
			ast.Inspect(file.File, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && calls.MatchString(CalledName(call)) {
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

// isHarness reports whether a file belongs to the tests, and not to the student's solution.
func (t *Tree) isHarness(file sourceFile) bool {
	return isTestFile(file.name) || slices.Contains(t.Harness, file.name) || slices.Contains([]string{"config.go", "test.go", "proxy.go"}, file.name)
}

// coursePackages matches the directories that the skeletons of the services import, the course's and the bundled ones.
var coursePackages = regexp.MustCompile(`^(lab(rpc|gob)|raft(1|api)?|tester1|kvtest1|skeleton|kv(srv|raft)1?|shard(master|ctrler|kv1))(/|$)`)

// placeholder matches the comments with which the course marks where students write.
var placeholder = regexp.MustCompile(`(?i)// (your code here|you will have to modify)`)

// LooksLikeServiceSkeleton reports whether the package to test is a service that is probably not written yet.
// It is a heuristic, so it must not decide whether tests run.
// Beyond Written, it needs the skeleton's comments, and no import of a student's package that could make the calls.
func (t *Tree) LooksLikeServiceSkeleton() bool {
	if t.entry == nil || t.MapReduce() || solutionCalls[t.entry.Name] == nil || t.Written() {
		return false
	}
	files := slices.DeleteFunc(parseDir(t.Dir), t.isHarness)
	hasPlaceholder := slices.ContainsFunc(files, func(file sourceFile) bool {
		text, _ := os.ReadFile(t.file(file.name))
		return placeholder.Match(text)
	})
	hasHelper := slices.ContainsFunc(importsOf(files), func(path string) bool {
		dir := strings.TrimPrefix(path, t.Import+"/")
		return isDir(filepath.Join(t.Src, dir)) && !coursePackages.MatchString(dir)
	})
	return hasPlaceholder && !hasHelper
}

// CalledName returns the name of the called function or method, without its qualifier.
func CalledName(call *ast.CallExpr) string {
	switch fun := call.Fun.(type) {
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
