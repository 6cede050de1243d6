package pace

import (
	"fmt"
	"go/ast"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/timelimit"
	"pontoon.dev/labrun/internal/virtual"
)

// markTimeLimits makes the tests and the harness report to package clock when a time limit starts
// and when they fail on it.
func markTimeLimits(plan *rewrite.Plan) {
	tested := plan.TestedAndBelow()
	for _, f := range tested {
		p := parse(f)
		p.markTimeLimits(func(name string) bool { return isHarnessDir(f.Dir) || p.IsHarness(name) })
	}
	for _, dir := range dirs.Matching(plan.Tree.Src, "*") {
		if !isHarnessDir(dir) || slices.ContainsFunc(tested, func(f *rewrite.Files) bool { return f.Dir == dir }) {
			continue
		}
		f := plan.PackageIn(dir)
		parse(f).markTimeLimits(func(name string) bool { return !strings.HasSuffix(name, "_test.go") })
		if f.HasEdits() {
			plan.Include(f)
		}
	}
}

// isHarnessDir reports whether a directory is a package of the harness, such as tester1 or kvtest1.
func isHarnessDir(dir string) bool { return strings.Contains(filepath.Base(dir), "test") }

func (p *parsed) markTimeLimits(inFile func(name string) bool) {
	names := slices.DeleteFunc(p.Names(), func(name string) bool { return !inFile(name) })
	files := make([]*ast.File, len(names))
	for i, name := range names {
		files[i] = p.Syntax[name]
	}
	limits := timelimit.Find(files)
	for i, name := range names {
		marks := map[int]string{}
		for n, limit := range limits[files[i]] {
			variable := fmt.Sprint(rewrite.Prefix, "limit", n)
			body := p.Offset(limit.Body.Lbrace) + 1
			marks[body] = fmt.Sprintf("var %s %s.Limit; ", variable, clockName) + marks[body]
			if limit.Start != nil {
				marks[p.Offset(limit.Start.Pos())] += variable + ".Start(); "
			}
			end := ".GiveUp(); "
			if limit.Measured {
				end = ".Exceed(); "
			}
			marks[p.Offset(limit.Fail.Pos())] += variable + end
		}
		if len(marks) > 0 && !p.ReplacesAny(name, slices.Collect(maps.Keys(marks))) {
			p.Import(name, p.Offset(files[i].Name.End()), clockName, virtual.ClockPackage)
			for at, text := range marks {
				// A statement must precede other insertions at its offset, which may wrap an expression.
				p.InsertFirst(name, at, text)
			}
		}
	}
}
