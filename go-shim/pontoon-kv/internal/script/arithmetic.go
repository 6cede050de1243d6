package script

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// swapped is the suffix of the name of an operator that takes its right operand first.
const swapped = " swapped"

// operation is an arithmetic operator. The rewritten code calls it by its symbol.
type operation struct {
	event   string
	compute func(a, b float64) float64
}

var operations = map[string]operation{
	"+":      {"__add", func(a, b float64) float64 { return a + b }},
	"-":      {"__sub", func(a, b float64) float64 { return a - b }},
	"*":      {"__mul", func(a, b float64) float64 { return a * b }},
	"/":      {"__div", func(a, b float64) float64 { return a / b }},
	"%":      {"__mod", func(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }},
	"^":      {"__pow", pow},
	opNegate: {"__unm", func(a, _ float64) float64 { return -a }},
}

func arithmeticOperators() map[string]builtin {
	all := map[string]builtin{}
	for symbol, o := range operations {
		all[symbol] = o.inOrder
		all[symbol+swapped] = func(c call) int { return o.apply(c, c.arg(2), c.arg(1)) }
	}
	return all
}

// stringArithmetic returns the metamethods that convert strings. gopher-lua would read "010" as 8.
func stringArithmetic() map[string]builtin {
	methods := map[string]builtin{}
	for _, o := range operations {
		methods[o.event] = o.inOrder
	}
	return methods
}

// inOrder takes the only operand of a negation twice.
func (o operation) inOrder(c call) int { return o.apply(c, c.arg(1), c.arg(c.count())) }

func (o operation) apply(c call, left, right lua.LValue) int {
	a, isLeftNumber := c.toNumber(left)
	b, isRightNumber := c.toNumber(right)
	if isLeftNumber && isRightNumber {
		return c.returns(lua.LNumber(o.compute(a, b)))
	}
	if handler := c.binaryHandler(o.event, left, right); handler != nil {
		return c.returns(c.invoke(handler, left, right))
	}
	if isLeftNumber {
		left = right
	}
	return c.fail("attempt to perform arithmetic on a %s value", left.Type())
}
