package script

import (
	"fmt"
	"math"
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

func (r *rewriter) list(list []ast.Expr) []ast.Expr {
	for i, e := range list {
		list[i] = r.expression(e)
	}
	return list
}

// single is expression for a place that takes one value.
func (r *rewriter) single(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return r.expression(e)
}

func (r *rewriter) expression(e ast.Expr) ast.Expr {
	if e == nil {
		return nil
	}
	defer r.leave(r.line)
	if !r.enter(e) {
		return e
	}
	switch e := e.(type) {
	case *ast.NilExpr:
		return r.name(nilName)
	case *ast.IdentExpr:
		if !r.isLocal(e) {
			r.noteConstant(e.Value)
		}
	case *ast.StringExpr:
		r.noteConstant(strconv.Quote(e.Value))
	case *ast.NumberExpr: // the compiler would read 010 as 8
		x, length := readNumber(e.Value, 10)
		if length < len(e.Value) {
			r.fail(fmt.Sprintf("malformed number near '%s'", e.Value))
		}
		return r.number(x)
	case *ast.AttrGetExpr:
		e.Object, e.Key = r.single(e.Object), r.single(e.Key)
	case *ast.FuncCallExpr:
		r.noteConstant(e.Method)
		e.Func, e.Receiver, e.Args = r.single(e.Func), r.single(e.Receiver), r.list(e.Args)
	case *ast.LogicalOpExpr:
		e.Lhs, e.Rhs = r.single(e.Lhs), r.single(e.Rhs)
	case *ast.RelationalOpExpr:
		e.Lhs, e.Rhs = r.single(e.Lhs), r.single(e.Rhs)
	case *ast.ArithmeticOpExpr:
		return r.arithmetic(e)
	case *ast.UnaryMinusOpExpr:
		operand := r.single(e.Expr)
		if x, isLiteral := literal(operand); isLiteral {
			return r.number(-x)
		}
		return r.operator(opNegate, operand) // see arithmetic
	case *ast.UnaryNotOpExpr:
		e.Expr = r.single(e.Expr)
	case *ast.UnaryLenOpExpr:
		return r.operator(opLength, r.single(e.Expr))
	case *ast.StringConcatOpExpr:
		return r.concatenation(e)
	case *ast.TableExpr:
		return r.constructor(e)
	case *ast.FunctionExpr:
		r.functions++
		if r.functions > functionsMax {
			r.fail(fmt.Sprintf("a script has more than %d functions", functionsMax))
		}
		outer := r.function
		r.function = function{constants: map[string]int{}}
		e.Stmts = r.block(e.Stmts, e.ParList.Names...)
		r.function = outer
		return r.operator(opClosure, e)
	}
	return e
}

// arithmetic leaves to gopher-lua only what it computes as Lua 5.1 does. It rounds % and ^ differently, and its virtual
// machine turns every result of -0 into 0.
func (r *rewriter) arithmetic(e *ast.ArithmeticOpExpr) ast.Expr {
	e.Lhs, e.Rhs = r.term(e.Lhs), r.term(e.Rhs)
	a, isLeftLiteral := literal(e.Lhs)
	b, isRightLiteral := literal(e.Rhs)
	if isLeftLiteral && isRightLiteral {
		// Lua 5.1 folds the same constants. That matters because a function has only one of the constants 0 and -0.
		x := operations[e.Operator].compute(a, b)
		if dividesByZero := e.Operator == "/" && b == 0; !dividesByZero && !math.IsNaN(x) {
			return r.number(x)
		}
	}
	isSum := e.Operator == "+" || e.Operator == "-"
	switch {
	case isSum && (a != 0 || b != 0): // the result cannot be -0
		return e
	case r.isLocal(e.Lhs):
		return r.operator(e.Operator+swapped, e.Rhs, e.Lhs)
	default:
		return r.operator(e.Operator, e.Lhs, e.Rhs)
	}
}

func (r *rewriter) number(x float64) ast.Expr {
	text := strconv.FormatFloat(x, 'e', -1, 64)
	r.noteConstant(text)
	return at(r, &ast.NumberExpr{Value: text})
}

// literal returns the value of a rewritten expression that is a number, or 0.
func literal(e ast.Expr) (x float64, isLiteral bool) {
	number, ok := e.(*ast.NumberExpr)
	if !ok {
		return 0, false
	}
	x, err := strconv.ParseFloat(number.Value, 64)
	return x, err == nil
}

// term is single for an operand of arithmetic.
func (r *rewriter) term(e ast.Expr) ast.Expr {
	e = r.single(e)
	if _, isSum := e.(*ast.ArithmeticOpExpr); isSum && r.depth%foldedMax == 0 {
		return r.opaque(e)
	}
	return e
}

func (r *rewriter) concatenation(chain *ast.StringConcatOpExpr) ast.Expr {
	var operands []ast.Expr
	for {
		operands = append(operands, r.single(chain.Lhs))
		rest, ok := chain.Rhs.(*ast.StringConcatOpExpr)
		if !ok {
			return r.operator(opConcat, append(operands, r.single(chain.Rhs))...)
		}
		chain = rest
	}
}

// constructor leaves only a plain list to the compiler, which misplaces some mixtures of fields.
func (r *rewriter) constructor(e *ast.TableExpr) ast.Expr {
	var layout []byte
	var rest []ast.Expr
	flat := at(r, &ast.TableExpr{})
	for i, field := range e.Fields {
		switch {
		case r.isLocal(field.Key):
			layout = append(layout, swappedField)
			flat.Fields = append(flat.Fields, &ast.Field{Value: r.single(field.Value)}, &ast.Field{Value: field.Key})
		case field.Key != nil:
			layout = append(layout, keyedField)
			flat.Fields = append(flat.Fields, &ast.Field{Value: r.single(field.Key)}, &ast.Field{Value: r.single(field.Value)})
		case i == len(e.Fields)-1 && hasManyValues(field.Value):
			rest = append(rest, r.expression(field.Value))
		default:
			layout = append(layout, positionalField)
			flat.Fields = append(flat.Fields, &ast.Field{Value: r.single(field.Value)})
		}
	}
	if len(flat.Fields) > constructorMax {
		r.fail(fmt.Sprintf("a constructor has more than %d keys and values", constructorMax))
	}
	return r.operator(opConstruct, append([]ast.Expr{r.text(string(layout)), flat}, rest...)...)
}
