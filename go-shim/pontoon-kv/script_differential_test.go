package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
)

const showFunction = `local function show(...) local t = {} for i = 1, select("#", ...) do t[i] = tostring((select(i, ...))) end return t end `

// variableName is the part of Lua's errors that the reference lists as missing.
var variableName = regexp.MustCompile(`(?:local|field|upvalue|global) '\w+' \((a \w+ value)\)`)

// scriptPair is a connection to pontoon-kv and one to redis-server.
type scriptPair struct{ own, redis *session }

func newScriptPair(t *testing.T) scriptPair {
	return scriptPair{redis: connect(t, startRedis(t)), own: connect(t, alone(t, ""))}
}

func (p scriptPair) compare(args ...string) {
	p.own.Helper()
	if got, want := p.own.call(args...), variableName.ReplaceAllString(p.redis.call(args...), "$1"); got != want {
		p.own.Errorf("%.2000q\n     got %.600q\nRedis has %.600q", args, got, want)
	}
}

func (p scriptPair) useProtocol(version int) {
	p.own.call("HELLO", fmt.Sprint(version))
	p.redis.call("HELLO", fmt.Sprint(version))
}

func TestScriptsMatchRedis(t *testing.T) {
	t.Parallel()
	p := newScriptPair(t)
	lines, err := os.ReadFile("testdata/scripts.txt")
	if err != nil {
		t.Fatal(err)
	}
	for version := 2; version <= 3 && !t.Failed(); version++ {
		p.useProtocol(version)
		for line := range strings.SplitSeq(string(lines), "\n") {
			if line == "" || strings.HasPrefix(line, "--") {
				continue
			} else if strings.Contains(line, "show(") {
				line = showFunction + line
			}
			p.compare("FLUSHALL")
			p.compare("SET", "old", "value")
			p.compare("EVAL", strings.ReplaceAll(line, "<LF>", "\n"), "2", "a", "b", "5", "x y")
			p.compare("MGET", "a", "b", "old")
		}
	}
}

func TestScriptCommandsMatchRedis(t *testing.T) {
	t.Parallel()
	const incr, sum = "return redis.call('incr',KEYS[1])", "6f5ade10a69975e903c6d07b10ea44c6382381a5"
	p := newScriptPair(t)
	if got := p.redis.call("SCRIPT", "LOAD", incr); got != "$40 "+sum {
		t.Fatalf("the script's name is %s", got)
	}
	commands := `SCRIPT FLUSH; EVALSHA sum 1 a; SCRIPT EXISTS sum x; EVAL incr 1 a; EVALSHA sum 1 a; EVALSHA SUM 1 a; SCRIPT EXISTS sum SUM;
		EVAL_RO incr 1 a; EVALSHA_RO sum 1 a; EVAL incr -1; EVAL incr 2 a; EVAL incr x; EVAL incr; SCRIPT FLUSH x; SCRIPT FLUSH async; SCRIPT LOAD;
		MULTI; EVALSHA sum 1 a; SCRIPT LOAD incr; PING; SET a 7; EVALSHA sum 1 a; APPEND a x; EVAL incr 1 a; DBSIZE; GET a; EXEC; GET a;
		WATCH b; EVAL incr 1 b; MULTI; EVAL incr 1 c; EXEC; WATCH b; MULTI; EVAL incr 1 b; EXEC; MGET b c;
		COMMAND GETKEYS EVAL incr 2 a b c; COMMAND GETKEYS EVALSHA_RO sum 0`
	words := map[string]string{"incr": incr, "sum": sum, "SUM": strings.ToUpper(sum)}
	for command := range strings.SplitSeq(commands, ";") {
		args := strings.Fields(command)
		for i, arg := range args {
			if word, ok := words[arg]; ok {
				args[i] = word
			}
		}
		p.compare(args...)
	}
	for _, source := range []string{"return (", "goto x ::x::", "x = = 1", "break"} {
		const prefix = "-ERR Error compiling script"
		if got := p.own.call("EVAL", source, "0"); !strings.HasPrefix(got, prefix) || !strings.HasPrefix(p.redis.call("EVAL", source, "0"), prefix) {
			t.Errorf("%s: %s", source, got)
		}
	}
}

// throughScript returns a command that runs a random command on keys, and perhaps a second one, from a script.
func throughScript(rng *rand.Rand, isRelative bool) []string {
	var commands [][]string
	for count := 1 + rng.IntN(2); len(commands) < count; {
		args := randomCommand(rng, isRelative)
		if c := lookup([]byte(args[0])); c != nil && c.run != nil && !c.has(noMulti) {
			commands = append(commands, args)
		}
	}
	function := []string{"call", "pcall"}[rng.IntN(2)]
	source := fmt.Sprintf("local first = redis.%s(unpack(ARGV, 1, %d))", function, len(commands[0]))
	if len(commands) == 1 {
		return append([]string{"EVAL", source + " return first", "0"}, commands[0]...)
	}
	source += fmt.Sprintf(" return {first, redis.%s(unpack(ARGV, %d))}", function, len(commands[0])+1)
	return append(append([]string{"EVAL", source, "0"}, commands[0]...), commands[1]...)
}

// luaWriter writes random programs over a few variables, which never fail and always end.
type luaWriter struct{ *rand.Rand }

var luaForms = map[byte][]string{
	'V': {"a", "b", "c"},
	'L': {"V", "V", "t.x", "t[num(E) % 3 + 1]"},
	'e': {"V", "V", "V", "nil", "true", "false", "1", "2", "'s'", "t.x", "t[1]", "g()"},
	'E': {
		"e", "e", "E and E", "E or E", "(E and E or E)", "not E", "(E == E)", "(E ~= E)", "(num(E) < num(E))", "(num(E) >= num(E))",
		"(num(E) + num(E) * 2) % 7", "-num(E) + 9", "two(E, E)", "(two(E, E))", "#(tostring((E)) .. tostring((E)))", "select('#', E, E)",
		"({E, x = E, E})[2]", "(function(...) return E, ... end)(E)", "(function(a) a = two(E, a) return a end)(E)",
	},
	'S': {
		"L = E", "V = E", "a, b = E, E", "c, t.x, a = E, E", "b, a = a, b", "local V", "local V = E", "local a, b, c = E, E", "log(E, E)", "log(a, b, c)",
		"if E then B end", "if E then B elseif E then B else B end", "do B end", "for i = 1, 2 do B if E then break end B end",
		"for _, V in ipairs({1, 2}) do B end", "do local n = 0 repeat B n = n + 1 until n > 1 or E end",
		"do local n = 0 while n < 2 and (E) do n = n + 1 do B if E then break end end end end",
		"g = function() V = 3 return V end",
		"g = function() return V end", "pcall(function() B if E then error() end B end)", "coroutine.wrap(function() B coroutine.yield() B end)()",
	},
	'B': {"S;", "S; S;", "S; S; S;"},
}

var luaSymbol = regexp.MustCompile(`\b[VLEeSB]\b`)

func (w luaWriter) expand(text string, depth int) string {
	return luaSymbol.ReplaceAllStringFunc(text, func(symbol string) string {
		forms := luaForms[symbol[0]]
		if depth > 6 {
			forms = forms[:1]
		}
		return w.expand(forms[w.IntN(len(forms))], depth+1)
	})
}

// gopher-lua compiles several constructs wrongly, which internal/script avoids. This looks for more.
func TestRandomProgramsMatchRedis(t *testing.T) {
	t.Parallel()
	const prelude = `local out, t, g, a, b, c = {}, {}, function() end, 1
local function log(...) for i = 1, select("#", ...) do out[#out + 1] = tostring((select(i, ...))) end end
local function num(v) return tonumber(v) or 4 end local function two(x, y) return y, x end
`
	p, seeds := newScriptPair(t), uint64(16)
	fmt.Sscan(os.Getenv("PONTOON_SEEDS"), &seeds)
	for seed := uint64(0); seed < 100*seeds && !t.Failed(); seed++ {
		body := luaWriter{rand.New(rand.NewPCG(seed, 0))}.expand("B B", 0)
		p.compare("EVAL", prelude+body+" log(a, b, c, t.x, t[1], t[2], g()) return table.concat(out, ' ')", "0")
	}
}

func TestRandomPatternsMatchRedis(t *testing.T) {
	t.Parallel()
	const source = showFunction + `local s, p = ARGV[1], ARGV[2]
		return {show(pcall(string.find, s, p, ARGV[3])), show(pcall(string.gsub, s, p, "<%1>")), show(pcall(string.gmatch(s, p)))}`
	p, rng := newScriptPair(t), rand.New(rand.NewPCG(1, 0))
	join := func(most int, parts string) (s string) {
		choices := strings.Split(parts, " ")
		for range rng.IntN(most) {
			s += choices[rng.IntN(len(choices))]
		}
		return s
	}
	for i := 0; i < 3000 && !t.Failed(); i++ {
		pattern := join(7, "a a b . * + - ? ( ) () (a*) ^ $ [ ] [^a] [a-c] []] [%d-] % %a %D %p %1 %b() %f[a] %z")
		p.compare("EVAL", source, "0", join(8, "a a b c 1 ( ) - ] ^ \x00"), pattern, fmt.Sprint(rng.IntN(6)-2))
	}
}
