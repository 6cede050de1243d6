package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// grammar has the forms of each symbol, which is a single letter. The first form of a symbol ends the recursion.
type grammar struct {
	prelude, start, ending string
	forms                  map[byte][]string
	symbol                 *regexp.Regexp
}

func newGrammar(prelude, start, ending string, forms map[byte][]string) grammar {
	var letters []byte
	for letter := range forms {
		letters = append(letters, letter)
	}
	return grammar{prelude, start, ending, forms, regexp.MustCompile(fmt.Sprintf(`\b[%s]\b`, letters))}
}

func (g grammar) expand(rng *rand.Rand, text string, depth int) string {
	return g.symbol.ReplaceAllStringFunc(text, func(symbol string) string {
		forms := g.forms[symbol[0]]
		if depth > 6 {
			forms = forms[:1]
		}
		return g.expand(rng, forms[rng.IntN(len(forms))], depth+1)
	})
}

// randomScript returns a program for an even seed, and calls of the library for an odd one. Both end, and avoid what
// Lua leaves undefined.
func randomScript(seed uint64) string {
	g := [...]grammar{programs, libraryCalls}[seed%2]
	return g.prelude + g.expand(rand.New(rand.NewPCG(seed, 0)), g.start, 0) + g.ending
}

var programs = newGrammar(`local out, t, g, a, b, c = {}, {}, function() end, 1
local function log(...) for i = 1, select("#", ...) do out[#out + 1] = tostring((select(i, ...))) end end
local function num(v) return tonumber(v) or 4 end local function two(x, y) return y, x end
local fuel = 40 local function spent() fuel = fuel - 1 return fuel < 0 end local o = {} function o:id(...) return ... end
`, "B B", " log(a, b, c, t.x, t[1], t[2], g()) return table.concat(out, ' ')", map[byte][]string{
	'V': {"a", "b", "c"},
	'L': {"V", "V", "t.x", "t[num(E) % 3 + 1]"},
	'e': {"V", "V", "V", "nil", "true", "false", "1", "2", "'s'", "t.x", "t[1]", "g()"},
	'E': {
		"e", "e", "E and E", "E or E", "(E and E or E)", "not E", "(E == E)", "(E ~= E)", "(num(E) < num(E))", "(num(E) >= num(E))",
		"((num(E) + num(E) * 2) % 7)", "(-num(E) + 9)", "two(E, E)", "(two(E, E))", "#(tostring((E)) .. tostring((E)))", "select('#', E, E)",
		"({E, x = E, E})[2]", "(function(...) return E, ... end)(E)", "(function(a) a = two(E, a) return a end)(E)",
		"(E and E)", "(E or E)", "o:id(E, E)", "({[1] = E, E, [2] = E, two(E, E)})[2]", "((num(E) % 5) ^ 1.5)", "(function(...) return (...) end)(E, E)",
	},
	'C': {"E", "E", "true", "false", "nil", "not true", "not 1"},
	'S': {
		"L = E", "V = E", "a, b = E, E", "c, t.x, a = E, E", "b, a = a, b", "local V", "local V = E", "local a, b, c = E, E", "log(E, E)", "log(a, b, c)",
		"if C then B end", "if C then B elseif C then B else B end", "do B end", "if C then end",
		"for i = 1, 2 do W end", "for i = 2, 1, -1 do local V = i W end", "for _, V in ipairs({1, 2}) do W end", "for V, V in next, {8, 9} do W end",
		"do local n = 0 repeat B n = n + 1 until n > 1 or E end", "repeat W until spent() or C", "repeat local V = E B until spent() or V",
		"while not spent() and (C) do W end", "while C do do W end if spent() then break end end",
		"g = function() V = 3 return V end", "g = function() return V end", "local function f(V, ...) B return E, ... end log(f(E, E))",
		"log(pcall(function() B if E then error('x', 0) end B end))", "coroutine.wrap(function() B coroutine.yield() B end)()",
		"log((function() B if C then return E end B end)())",
		"do local n = 1 local function f() n = n + 1 return 3 end N log(n, t[1], t[2], t[3]) end",
	},
	'N': { // f changes an operand
		"t[n] = f()", "t[n], n = f(), 1", "n, t[n] = 1, f()", "log(n % f(), n ^ f(), n + f(), n .. f(), n < f())", "log(({[n] = f()})[2])",
		"local function h() t[n] = f() return n % f() end log(h())",
	},
	'B': {"S;", "S; S;", "S; S; S;"},
	'W': {"B", "B", "break", "B break", "if C then break end B", "B if C then break end B", "if C then B else B end"},
})

var libraryCalls = newGrammar(`local out = {}
local function show(v)
	if type(v) == "number" then return string.format("%.17g", v) elseif type(v) ~= "table" then return tostring(v) end
	local parts = {} for i = -1, 9 do parts[#parts + 1] = v[i] == nil and "" or show(v[i]) end return "{" .. table.concat(parts, ",") .. "}"
end
local function log(ok, ...) out[#out + 1] = ok and "|" or "error" for i = 1, ok and select("#", ...) or 0 do out[#out + 1] = show((select(i, ...))) end end
local function near(x) return string.format("%.11g", x) end
local function after(f, t, ...) return t, f(t, ...) end
`, "S S S S", " return table.concat(out, ' ')", map[byte][]string{
	'S': {"log(pcall(function() return C end))\n"},
	'C': {
		"tonumber(R)", "tonumber(R, B)", "R + N", "tostring(N), N .. ''", "N % N", "N ^ N", "D ^ I", "math.pow(D, D)", "-N, N * N, N / N, N - N, N + N",
		"math.floor(N), math.ceil(N), math.abs(N), math.sqrt(N)", "math.fmod(N, N)", "math.modf(N)", "math.frexp(N)", "math.ldexp(N, J)",
		"math.min(N, N), math.max(N, N, N)", "near(math.M(N))", "near(math.atan2(N, N))", "math.randomseed(J), math.random(), math.random(I, I)",
		"bit.O(N, N)", "bit.tohex(N), bit.tohex(N, I)", "string.format('%' .. F .. W .. Y, N)", "string.format('%' .. F .. W .. Y, N)",
		"string.format('%' .. W .. 's|%q', T, T)", "string.sub(T, J, J)", "string.byte(T, J, J)", "string.byte(T, J)", "string.char(J, I)",
		"string.rep(T, I)", "string.upper(T), string.lower(T), string.reverse(T), #(T)", "T < T, T <= T, T == T", "string.find(T, P, J)",
		"string.find(T, T, J, true)", "string.match(T, P, J)", "string.gsub(T, P, T, J)", "string.gsub(T, P, string.upper)", "string.gmatch(T, P)()",
		"select(J, 1, 2, 3)", "unpack(A, I, I)", "table.concat(A, T, J, J)", "after(table.insert, A, I, T)", "after(table.remove, A, J)",
		"after(table.sort, A)", "after(table.sort, A, function(x, y) return x % 3 < y % 3 end)",
		"after(table.sort, A, function(x, y) return x <= y end)", "table.maxn(A), #A", "next({x = 1}, T)", "next({7}, T)",
		"cjson.encode({N, T, A})", "cjson.decode(R)", "cjson.decode('[' .. R .. ',' .. R .. ']')", "redis.call('echo', N)", "redis.sha1hex(T)",
	},
	'I': strings.Fields("1 2 3 4 7 0 (-1) (-2) (-9) 2.7 '2' 30"),
	'J': strings.Fields("I I I I nil 65 2^31 (2^32+2) (-2^32+1) 2^53 1e300 (1/0) (0/0)"),
	'D': strings.Fields("1.2 1.05 0.1 0.999 2.5 10 125 (1/3) 3.7e-3"),
	'N': strings.Fields("I I D D (-D) (D*D) 255 1e14 1e15 123456789012345678 2^31 (2^51+3) (2^53+2) (-2^52-5) 2^63 (-2^63) 1.5e19 2^64 1e100 " +
		"1e308 5e-324 0.5 1.5 (1/0) (-1/0) (0/0) tonumber('-0') tonumber('-0') tonumber('0')"),
	'B': strings.Fields("16 16 2 8 10 36 1 37"),
	'R': {"(G .. G)", "(G .. G .. G)", "G"},
	'G': {
		"'1'", "'07'", "'-'", "'+'", "' '", "'.'", "'0x'", "'ff'", "'e'", "'e-2'", "'p3'", "'inf'", "'nan'", "'9.5'", "'_'", `'\0'`, `'\n'`, "'z'",
		"'99999999999999999999'", "'null'", `'"\\u00e9"'`,
	},
	'T': {"'abc'", "''", "'a'", "'x'", "'Hello, World'", `'a\0b'`, `'\200\255\r\n"'`, "'%1%0'", "'(a(b))'", "' 12 '", "('ab'):rep(60)"},
	'P': {"Q", "(Q .. Q)", "(Q .. Q .. Q)"},
	'Q': strings.Fields(`'a' '.' '.-' '%a+' '(%w)' '()' '^' '$' '[^b]*' '%s?' '%b()' '%f[%w]' '%1' '(' '[' '%' '%z' '\0'`),
	'A': {"{1, 2, 3}", "{}", "{5, 3, 8, 1, 9, 2, 7, 4}", "{2, 2, 2, 2, 1}", "{'b', 'a', 'c'}", "{1, 'a', 2.5}", "{6, 3, 9, 12, 4, 1}"},
	'M': strings.Fields("exp log log10 sin cos tan asin acos atan sinh cosh tanh deg rad"),
	'O': strings.Fields("tobit bnot bswap band bor bxor lshift rshift arshift rol ror"),
	'F': {"''", "'#'", "'+'", "' '", "'-'", "'0'", "'#0'", "'+-'"},
	'W': {"''", "'8'", "'.0'", "'.3'", "'12.5'", "'.20'"},
	'Y': strings.Fields("'d' 'i' 'u' 'o' 'x' 'X' 'c' 'e' 'E' 'f' 'g' ('g'):upper()"),
})
