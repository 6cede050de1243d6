package rewrite

import (
	"go/ast"
	"path/filepath"
	"strings"
)

// KeepTester is KeepAll for the package of a lab's tester, whose name it takes from the files.
func KeepTester(dir string) (*Files, error) {
	tester, err := KeepAll(dir, "tester")
	if len(tester.Kept) > 0 {
		tester.Name = strings.TrimSuffix(PackageOf(filepath.Join(dir, tester.Kept[0])), "_test")
	}
	return tester, err
}

// MuteAnnotations edits the functions by which a Raft annotates the tester's visualization, which need a running
// tester. They return immediately if the Go expression in condition is true.
func (f *Files) MuteAnnotations(condition string) {
	p := f.Parse()
	p.EachFunction(func(file string, fn *ast.FuncDecl) {
		if fn.Recv != nil || !fn.Name.IsExported() || !strings.Contains(fn.Name.Name, "Annotat") {
			return
		}
		start := p.Offset(fn.Body.Lbrace) + 1
		switch results, _ := p.TypesOf(fn.Type.Results); strings.Join(results, ",") {
		case "":
			p.Insert(file, start, " if "+condition+" { return };")
		case "int64": // a timestamp
			p.Insert(file, start, " if "+condition+" { return 0 };")
		}
	})
}
