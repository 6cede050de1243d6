package oneprocess

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// simulated maps names of the standard library to their replacements in Package.
var simulated = map[string]string{
	"os/exec.Command": "Command", "os/exec.Cmd": "Cmd",
	"os.Args": "Args()", "os.Exit": "Exit", "os.Getpid": "Getpid", "os.FindProcess": "FindProcess", "os.Process": "Process", "os.Remove": "Remove",
	"net.Listen": "Listen", "net.Dial": "Dial", "net.DialTimeout": "DialTimeout",
	"flag.Parse": "ParseFlags", "flag.CommandLine": "Flags()", "flag.Args": "Flags().Args", "flag.Arg": "Flags().Arg", "flag.NArg": "Flags().NArg",
	"runtime.ReadMemStats": "ReadMemStats",
}

// perProcess are the simulated names that are also replaced outside the harness.
var perProcess = []string{"os.Args", "os.Getpid", "runtime.ReadMemStats"}

// unsimulated are the prefixes of other names that would start, signal or reach a real process.
var unsimulated = []string{
	"os/exec.Command", "os.StartProcess", "os.Setenv", "os.Chdir", "os.Stdin", "syscall.Kill", "syscall.ForkExec", "syscall.Exec", "syscall.Getpid",
	"net.Listen", "net.Dial", "net/rpc.Dial", "net/http.",
}

// redirectSystem makes the harness call the simulated operating system.
func (l *loaded) redirectSystem() (err error) {
	starts := false
	for _, f := range l.files {
		ast.Inspect(f.File, func(n ast.Node) bool {
			name := l.qualified(n)
			if name == "" || !f.pkg.harness && !slices.Contains(perProcess, name) {
				return true
			}
			if replacement := simulated[name]; replacement != "" {
				starts = starts || replacement == "Command"
				f.replace(n, imported+"."+replacement)
				f.keepImport(n, name == "os/exec.Cmd" || name == "os.Process")
			} else if name != "net.Listener" && slices.ContainsFunc(unsimulated, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) && err == nil {
				err = misfit("the harness uses %s at %s, which labrun cannot simulate", types.ExprString(n.(ast.Expr)), l.place(n.Pos()))
			}
			return false
		})
	}
	if err == nil && !starts {
		return misfit("the harness does not start its servers with exec.Command")
	}
	return err
}

// keepImport keeps a name in use, so that its import is not reported as unused.
func (f *file) keepImport(name ast.Node, isType bool) {
	if isType {
		f.appendDecl("var _ *" + f.source(name))
	} else {
		f.appendDecl("var _ = " + f.source(name))
	}
}

// addChecks stops the goroutines of a killed server: each wait is followed by a check, and
// the function of a timer runs in the process that set the timer. The scheduling points of
// package clock check too.
func (l *loaded) addChecks() {
	const check = imported + ".Check()"
	for _, f := range l.files {
		if f.pkg.harness || f.pkg.dir == l.Library && f.function("Make") != nil {
			continue // the sockets stop the harness, and Kill stops the library
		}
		after := func(statements []ast.Stmt) {
			for _, statement := range statements {
				if l.waits(statement) {
					f.insert(statement.End(), "; "+check+";")
				}
			}
		}
		ast.Inspect(f.File, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BlockStmt:
				after(n.List)
			case *ast.CaseClause:
				after(n.Body)
			case *ast.CommClause:
				f.insert(n.Colon+1, " "+check+";")
				after(n.Body)
			case *ast.IfStmt:
				if n.Init != nil && l.waits(n.Init) {
					f.prepend(n.Body, check)
					if otherwise, ok := n.Else.(*ast.BlockStmt); ok {
						f.prepend(otherwise, check)
					}
				}
			case *ast.RangeStmt:
				if l.waits(n) {
					f.prepend(n.Body, check)
				}
			case *ast.CallExpr:
				if name := l.qualified(n.Fun); (name == "time.AfterFunc" || name == "context.AfterFunc") && len(n.Args) == 2 {
					f.wrap(n.Args[1], "Owned")
				}
			}
			return true
		})
	}
}

// waits reports whether a simple statement or a range loop may wait for time to pass.
func (l *loaded) waits(statement ast.Stmt) (waits bool) {
	switch s := statement.(type) {
	case *ast.LabeledStmt:
		return l.waits(s.Stmt)
	case *ast.SendStmt:
		return true
	case *ast.RangeStmt:
		t := l.info.TypeOf(s.X)
		if !isKnown(t) { // from another package, as in ticker.C or time.Tick(d)
			text := types.ExprString(s.X)
			return strings.HasSuffix(text, ".C") || strings.Contains(text, ".Tick(")
		}
		_, channel := t.Underlying().(*types.Chan)
		return channel
	case *ast.ExprStmt, *ast.AssignStmt, *ast.DeclStmt:
		ast.Inspect(s, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncLit:
				return false
			case *ast.UnaryExpr:
				waits = waits || n.Op == token.ARROW
			case *ast.CallExpr:
				waits = waits || l.qualified(n.Fun) == "time.Sleep" || labtree.CalledName(n) == "Wait"
			}
			return true
		})
	}
	return waits
}

func isKnown(t types.Type) bool { return t != nil && t.Underlying() != types.Typ[types.Invalid] }

// watchRegistrations lets Package notice a type that only another process has registered with gob.
func (l *loaded) watchRegistrations() {
	for _, f := range l.files {
		ast.Inspect(f.File, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				if strings.HasPrefix(l.qualified(n.Fun), "encoding/gob.Register") && len(n.Args) > 0 {
					f.wrap(n.Args[len(n.Args)-1], "Registered")
				}
			case *ast.FuncDecl:
				codes := slices.Contains([]string{"Encode", "EncodeValue", "Decode"}, n.Name.Name)
				if params := n.Type.Params.List; codes && f.Name.Name == "labgob" && n.Body != nil && len(params) == 1 && len(params[0].Names) == 1 {
					f.prepend(n.Body, "defer "+imported+".Coded("+params[0].Names[0].Name+")")
				}
			}
			return true
		})
	}
}
