package script

import (
	"fmt"
	"maps"
	"math"
	"math/bits"

	lua "github.com/yuin/gopher-lua"
)

func (m *Machine) mathLibrary() *lua.LTable {
	functions := map[string]builtin{
		"min": extreme(func(x, best float64) bool { return x < best }),
		"max": extreme(func(x, best float64) bool { return x > best }),
		"modf": func(c call) int {
			whole, fraction := modf(c.number(1))
			return c.returns(lua.LNumber(whole), lua.LNumber(fraction))
		},
		"frexp": func(c call) int {
			fraction, exponent := math.Frexp(c.number(1))
			return c.returns(lua.LNumber(fraction), lua.LNumber(exponent))
		},
		"ldexp":  func(c call) int { return c.returns(lua.LNumber(math.Ldexp(c.number(1), c.int(2)))) },
		"random": random, "randomseed": seedRandom,
	}
	unary := map[string]func(float64) float64{
		"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "sqrt": math.Sqrt,
		"deg": func(x float64) float64 { return x / (math.Pi / 180) },
		"rad": func(x float64) float64 { return x * (math.Pi / 180) },
	}
	maps.Copy(unary, unaryMath)
	for name, f := range unary {
		functions[name] = func(c call) int { return c.returns(lua.LNumber(f(c.number(1)))) }
	}
	for name, f := range map[string]func(a, b float64) float64{"pow": pow, "fmod": fmod, "mod": fmod, "atan2": atan2} {
		functions[name] = func(c call) int { return c.returns(lua.LNumber(f(c.number(1), c.number(2)))) }
	}
	library := m.library(functions)
	library.RawSetString("pi", lua.LNumber(math.Pi))
	library.RawSetString("huge", lua.LNumber(math.Inf(1)))
	return library
}

func extreme(isBetter func(x, best float64) bool) builtin {
	return func(c call) int {
		best := c.number(1)
		for n := 2; n <= c.count(); n++ {
			c.step()
			if x := c.number(n); isBetter(x, best) {
				best = x
			}
		}
		return c.returns(lua.LNumber(best))
	}
}

// seedRandom is srand48 of POSIX, so that a seed gives the same numbers as in Redis.
func seedRandom(c call) int {
	c.Machine.random = uint64(uint32(c.int(1)))<<16 | 0x330e
	return 0
}

func random(c call) int {
	c.Machine.random = (c.Machine.random*0x5deece66d + 0xb) % (1 << 48)
	fraction := float64((c.Machine.random>>17)%math.MaxInt32) / math.MaxInt32
	low := 1
	switch c.count() {
	case 0:
		return c.returns(lua.LNumber(fraction))
	case 1:
	case 2:
		low = c.int(1)
	default:
		return c.fail("wrong number of arguments")
	}
	high := c.int(c.count())
	if low > high {
		return c.badArgument(c.count(), "interval is empty")
	}
	return c.returnInteger(low + int(fraction*float64(high-low+1)))
}

var bitLibrary = map[string]builtin{
	"tobit":   func(c call) int { return c.returnBits(c.bits(1)) },
	"bnot":    func(c call) int { return c.returnBits(^c.bits(1)) },
	"bswap":   func(c call) int { return c.returnBits(bits.ReverseBytes32(c.bits(1))) },
	"lshift":  func(c call) int { return c.returnBits(c.bits(1) << (c.bits(2) % 32)) },
	"rshift":  func(c call) int { return c.returnBits(c.bits(1) >> (c.bits(2) % 32)) },
	"arshift": func(c call) int { return c.returnBits(uint32(int32(c.bits(1)) >> (c.bits(2) % 32))) },
	"rol":     func(c call) int { return c.returnBits(bits.RotateLeft32(c.bits(1), int(c.bits(2)%32))) },
	"ror":     func(c call) int { return c.returnBits(bits.RotateLeft32(c.bits(1), -int(c.bits(2)%32))) },
	"band":    combineBits(func(a, b uint32) uint32 { return a & b }),
	"bor":     combineBits(func(a, b uint32) uint32 { return a | b }),
	"bxor":    combineBits(func(a, b uint32) uint32 { return a ^ b }),
	"tohex": func(c call) int {
		value, layout, count := c.bits(1), "%08x", 8
		if c.count() > 1 {
			count = int(int32(c.bits(2)))
		}
		if count < 0 {
			layout, count = "%08X", -count
		}
		return c.returnText(fmt.Sprintf(layout, value)[8-min(count, 8):])
	},
}

// bits rounds as LuaBitOp does: the sum has the integer in the low bits of its mantissa, unless that exceeds 2^51.
func (c call) bits(n int) uint32 { return uint32(math.Float64bits(c.number(n) + (1<<52 + 1<<51))) }

func (c call) returnBits(b uint32) int { return c.returnInteger(int(int32(b))) }

func combineBits(combine func(a, b uint32) uint32) builtin {
	return func(c call) int {
		result := c.bits(1)
		for n := 2; n <= c.count(); n++ {
			c.step()
			result = combine(result, c.bits(n))
		}
		return c.returnBits(result)
	}
}
