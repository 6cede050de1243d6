package overlay

import (
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strconv"

	"pontoon.dev/labrun/internal/virtual"
)

// The names that the edits for virtual time use: of package clock, and of a local variable.
const (
	clockName = ownPrefix + "clock"
	loopName  = ownPrefix + "loop"
)

// AddEntry adds the files through which the named tests run in virtual time.
func (o *Overlay) AddEntry(names []string) error {
	var external []string
	for _, test := range o.Tree.Tests {
		if slices.Contains(names, test.Name) && test.File != "" && packageOf(filepath.Join(o.Dir, test.File)) == o.Name+"_test" {
			external = append(external, test.Name)
		}
	}
	internal := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(external, name) })
	text, err := virtual.Entry(o.Name, internal)
	if err != nil {
		return err
	}
	if err := o.Add(virtual.EntryName, text); err != nil || len(external) == 0 {
		return err
	}
	if text, err = virtual.ExternalEntry(o.Name, external); err != nil {
		return err
	}
	return o.Add(virtual.ExternalEntryName, text)
}

// clockImports returns the packages that the entry point or the probe imports.
func (o *Overlay) clockImports() []string {
	switch {
	case slices.Contains(o.added, virtual.EntryName):
		return []string{virtual.ClockPackage}
	case slices.Contains(o.added, virtual.ProbeName):
		return []string{virtual.ProbePackage}
	}
	return nil
}

// importClock imports package clock on the line of a file's package clause, which ends at an offset.
func (f *Files) importClock(name string, at int) {
	text := "; import " + clockName + " " + strconv.Quote(virtual.ClockPackage)
	if !slices.Contains(f.edits[name], edit{at, at, text}) {
		f.insert(name, at, text)
	}
}

// startBlock inserts a statement at the start of the block whose brace is at an offset. It
// replaces the brace, so that the statement precedes other edits' insertions after it.
func (f *Files) startBlock(name string, brace int, statement string) {
	f.replace(name, brace, brace+1, "{ "+statement+";")
}

// adaptToClock routes the loops, clock readings and timers of the packages under test
// through package clock, and adds scheduling points.
func (o *Overlay) adaptToClock() {
	if o.raft != nil {
		o.raft.harness = o.Tree.RaftHarness
	}
	for _, f := range append([]*Files{o.Files}, o.below...) {
		p := f.parse()
		for _, name := range p.names() {
			if slices.Contains(f.added, name) {
				continue
			}
			before := len(f.edits[name])
			p.adaptFile(name)
			if len(f.edits[name]) > before {
				f.importClock(name, p.offset(p.files[name].Name.End()))
			}
		}
	}
}

func (p *parsed) adaptFile(name string) {
	micro := map[ast.Expr]bool{} // receivers of UnixMicro
	printEnd := token.NoPos      // end of the print call or printer function that is being visited
	ast.Inspect(p.files[name], func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			p.adaptLoops(name, n.Body)
			if isPrinter(n) {
				printEnd = n.End()
			} else if !p.isHarness(name) {
				p.addPoints(name, n)
			}
		case *ast.FuncLit:
			p.adaptLoops(name, n.Body)
		case *ast.SelectorExpr:
			micro[n.X] = n.Sel.Name == "UnixMicro"
		case *ast.CallExpr:
			if isPrint(n) {
				printEnd = max(printEnd, n.End())
			}
			if n.Pos() >= printEnd || p.timeFunction(n) != "Now" {
				p.adaptCall(name, n, micro[n])
			}
		}
		return true
	})
}

// adaptCall wraps time.Now() and the duration of a sleep, timer or ticker.
func (p *parsed) adaptCall(name string, call *ast.CallExpr, micro bool) {
	wrap := func(function string, from, to token.Pos) {
		p.insert(name, p.offset(from), clockName+"."+function+"(")
		p.insert(name, p.offset(to), ")")
	}
	switch function := p.timeFunction(call); {
	case function == "Now" && micro:
		wrap("NowMicro", call.Pos(), call.Rparen)
	case function == "Now":
		wrap("Now", call.Pos(), call.Rparen)
	case function == "AfterFunc" && len(call.Args) == 2:
		wrap("Timer", call.Lparen+1, call.Args[0].End())
	case durationWrappers[function] != "" && len(call.Args) == 1:
		wrap(durationWrappers[function], call.Lparen+1, call.Args[0].End())
	}
}

// durationWrappers maps functions of package time to the functions of package clock that wrap
// their only argument.
var durationWrappers = map[string]string{"Sleep": "Sleep", "After": "Timer", "NewTimer": "Timer", "Tick": "Ticker", "NewTicker": "Ticker"}

// timeFunction returns the name of the called function if it is in package time.
func (p *parsed) timeFunction(call *ast.CallExpr) string {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	ident, _ := selector.X.(*ast.Ident)
	if pkg, ok := p.info.Uses[ident].(*types.PkgName); ok && pkg.Imported().Path() == "time" {
		return selector.Sel.Name
	}
	return ""
}

// adaptLoops lets the loops of one function pause. Function literals in it are left out:
// they have their own state, because they may run on another goroutine.
func (p *parsed) adaptLoops(name string, body *ast.BlockStmt) {
	if body == nil {
		return
	}
	const turn, step = loopName + ".Turn()", clockName + ".Step()"
	openEnded := false
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.RangeStmt:
			p.startBlock(name, p.offset(n.Body.Lbrace), step)
		case *ast.ForStmt:
			statement := step
			if n.Cond == nil || n.Post == nil {
				statement, openEnded = turn, true
			}
			p.startBlock(name, p.offset(n.Body.Lbrace), statement)
		case *ast.BranchStmt:
			if n.Tok == token.GOTO {
				p.insert(name, p.offset(n.Pos()), turn+"; ")
				openEnded = true
			}
		}
		return true
	})
	if openEnded {
		p.startBlock(name, p.offset(body.Lbrace), "var "+loopName+" "+clockName+".Loop")
	}
}
