package overlay

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/timelimit"
)

// markTimeLimits makes the tests and the harness report to package clock when a time limit starts
// and when they fail on it.
func (o *Overlay) markTimeLimits() {
	tested := append([]*Files{o.Files}, o.below...)
	for _, f := range tested {
		p := f.parse()
		p.markTimeLimits(func(name string) bool { return isHarnessDir(f.Dir) || p.isHarness(name) })
	}
	dirs, _ := filepath.Glob(filepath.Join(o.Tree.Src, "*"))
	for _, dir := range dirs {
		if !isHarnessDir(dir) || slices.ContainsFunc(tested, func(f *Files) bool { return f.Dir == dir }) {
			continue
		}
		f := o.packageIn(dir)
		known := f.Name != ""
		for _, name := range f.Kept {
			if file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.PackageClauseOnly); err == nil && f.Name == "" {
				f.Name = strings.TrimSuffix(file.Name.Name, "_test")
			}
		}
		f.parse().markTimeLimits(func(name string) bool { return !strings.HasSuffix(name, "_test.go") })
		if !known && len(f.edits) > 0 {
			o.others = append(o.others, f)
		}
	}
}

// isHarnessDir reports whether a directory is a package of the harness, such as tester1 or kvtest1.
func isHarnessDir(dir string) bool { return strings.Contains(filepath.Base(dir), "test") }

func (p *parsed) markTimeLimits(inFile func(name string) bool) {
	names := slices.DeleteFunc(p.names(), func(name string) bool { return !inFile(name) })
	files := make([]*ast.File, len(names))
	for i, name := range names {
		files[i] = p.files[name]
	}
	limits := timelimit.Find(files)
	for i, name := range names {
		marks := map[int]string{}
		for n, limit := range limits[files[i]] {
			variable := fmt.Sprint(ownPrefix, "limit", n)
			body := p.offset(limit.Body.Lbrace) + 1
			marks[body] = fmt.Sprintf("var %s %s.Limit; ", variable, clockName) + marks[body]
			if limit.Start != nil {
				marks[p.offset(limit.Start.Pos())] += variable + ".Start(); "
			}
			end := ".GiveUp(); "
			if limit.Measured {
				end = ".Exceed(); "
			}
			marks[p.offset(limit.Fail.Pos())] += variable + end
		}
		if len(marks) > 0 && !p.replacesAny(name, slices.Collect(maps.Keys(marks))) {
			p.importClock(name, p.offset(files[i].Name.End()))
			for at, text := range marks {
				// A statement must precede other insertions at its offset, which may wrap an expression.
				p.edits[name] = slices.Insert(p.edits[name], 0, edit{at, at, text})
			}
		}
	}
}

// replacesAny reports whether an edit removes the text around one of the offsets.
func (f *Files) replacesAny(name string, offsets []int) bool {
	return slices.ContainsFunc(f.edits[name], func(e edit) bool {
		return slices.ContainsFunc(offsets, func(at int) bool { return e.from < at && at < e.to })
	})
}
