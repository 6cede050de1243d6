package main

import (
	"context"
	_ "embed"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

//go:embed switch.go.txt
var goSwitch string

// alsoTestedBy names the packages that hold the tests for a part of another package.
var alsoTestedBy = map[string][]string{
	"go-shim/raft":      {"go-shim/cluster", "go-shim/lab"},
	"go-shim/transport": {"go-shim/cluster"},
}

type goPackage struct{ dir string }

func (p goPackage) isSource(file string) bool {
	if filepath.Dir(file) != p.dir || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
		return false
	}
	isBuilt, err := build.Default.MatchFile(filepath.Split(file))
	return isBuilt || err != nil // the compiler reports a bad file
}

func (goPackage) sites(source []byte) ([]site, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	finder := &goFinder{base: file.FileStart}
	ast.Inspect(file, finder.visit)
	return finder.sites, nil
}

type goFinder struct {
	base  token.Pos
	sites []site
}

func (f *goFinder) add(kind string, node ast.Node) {
	f.sites = append(f.sites, site{kind: kind, code: span{int(node.Pos() - f.base), int(node.End() - f.base)}})
}

func (f *goFinder) visit(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.GenDecl:
		return node.Tok != token.CONST
	case *ast.IfStmt:
		f.add("negate", node.Cond)
	case *ast.SwitchStmt:
		if node.Tag != nil {
			break
		}
		for _, clause := range node.Body.List {
			for _, condition := range clause.(*ast.CaseClause).List {
				f.add("negate", condition)
			}
		}
	case *ast.BinaryExpr:
		f.addBinary(node)
	case *ast.BlockStmt:
		f.addStatements(node.List)
	case *ast.CaseClause:
		f.addStatements(node.Body)
	case *ast.CommClause:
		f.addStatements(node.Body)
	}
	return true
}

func (f *goFinder) addBinary(binary *ast.BinaryExpr) {
	switch binary.Op {
	case token.LSS, token.LEQ, token.GTR, token.GEQ:
		f.add("boundary", binary)
		start := int(binary.OpPos - f.base)
		f.sites[len(f.sites)-1].operator = span{start, start + len(binary.Op.String())}
	case token.LAND, token.LOR:
		for _, operand := range []ast.Expr{binary.X, binary.Y} {
			// In a && b && c, the partial chain a && b is not an operand.
			if inner, ok := operand.(*ast.BinaryExpr); !ok || inner.Op != binary.Op {
				f.add(strconv.FormatBool(binary.Op == token.LAND), operand)
			}
		}
	}
}

func (f *goFinder) addStatements(statements []ast.Stmt) {
	for _, statement := range statements {
		if compilesWithout(statement) {
			f.add("drop", statement)
		}
	}
}

func compilesWithout(statement ast.Stmt) bool {
	switch statement := statement.(type) {
	case *ast.AssignStmt:
		return statement.Tok != token.DEFINE
	case *ast.ExprStmt:
		return !strings.HasPrefix(types.ExprString(statement.X), "panic(") // it may replace a return
	case *ast.IncDecStmt, *ast.DeferStmt, *ast.GoStmt, *ast.SendStmt:
		return true
	}
	return false
}

func (p goPackage) addSwitches(files tree, sample []site) {
	name := regexp.MustCompile(`(?m)^package (\w+)`).FindSubmatch(files[sample[0].file])[1]
	values := strings.NewReplacer("$PACKAGE", string(name), "$COUNT", strconv.Itoa(len(sample)))
	files[p.dir+"/mutation_switch.go"] = []byte(values.Replace(goSwitch))
	wrap(files, sample, syntax{on: "mutationOn", compare: "mutationCompare"})
}

func (p goPackage) build(ctx context.Context, work string) ([]*test, error) {
	var tests []*test
	for _, pkg := range append([]string{p.dir}, alsoTestedBy[p.dir]...) {
		dir, suite := filepath.Join(work, "tree", pkg), filepath.Base(pkg)
		program := filepath.Join(work, suite+".test")
		// Go would keep the old program if only the Rust library has changed.
		if err := os.RemoveAll(program); err != nil {
			return nil, err
		}
		if _, err := output(ctx, dir, tool("go"), "test", "-c", "-vet=off", "-o", program); err != nil {
			return nil, err
		}
		names, err := output(ctx, dir, program, "-test.list=^(Test|Example|Fuzz)")
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(names) {
			command := []string{program, "-test.failfast", "-test.run=^" + name + "$"}
			tests = append(tests, &test{name: suite + "/" + name, dir: dir, command: command, mayFlake: true})
		}
	}
	return tests, nil
}
