package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const showFunction = `local function show(...) local t = {} for i = 1, select("#", ...) do t[i] = tostring((select(i, ...))) end return t end `

// variableName is the part of Lua's errors that the reference lists as missing.
var variableName = regexp.MustCompile(`(?:local|field|upvalue|global) '\w+' \((a \w+ value)\)`)

// commandName is what pontoon-kv adds to an error of Redis.
var commandName = regexp.MustCompile(`(called from script): '\w+'`)

// scriptPair is a connection to pontoon-kv and one to redis-server.
type scriptPair struct{ own, redis *session }

func newScriptPair(t *testing.T) scriptPair {
	return scriptPair{redis: connect(t, startRedis(t)), own: connect(t, alone(t, ""))}
}

func (p scriptPair) compare(args ...string) {
	p.own.Helper()
	got := commandName.ReplaceAllString(p.own.call(args...), "$1")
	if want := variableName.ReplaceAllString(p.redis.call(args...), "$1"); got != want {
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

// gopher-lua compiles several constructs wrongly, which internal/script avoids. This looks for more. PONTOON_SEEDS is
// the number of scripts in hundreds, and PONTOON_SEED the first seed.
func TestRandomScriptsMatchRedis(t *testing.T) {
	t.Parallel()
	p, first, hundreds := newScriptPair(t), uint64(0), uint64(40)
	fmt.Sscan(os.Getenv("PONTOON_SEED"), &first)
	fmt.Sscan(os.Getenv("PONTOON_SEEDS"), &hundreds)
	for seed, differences := first, 0; seed < first+100*hundreds && differences < 10; seed++ {
		source := randomScript(seed)
		if got, want := p.own.call("EVAL", source, "0"), p.redis.call("EVAL", source, "0"); got != want || got[0] == '-' {
			t.Errorf("PONTOON_SEED=%d:\n%s\n     got %q\nRedis has %q", seed, source, got, want)
			differences++
		}
	}
}

// TestRandomScriptsMatchRecordedReplies needs no Redis. After a change of the generator, run it with PONTOON_RECORD=1,
// which takes the replies from redis-server.
func TestRandomScriptsMatchRecordedReplies(t *testing.T) {
	t.Parallel()
	const path, scripts = "testdata/random-scripts.txt", 600
	replyTo := func(s *session, seed int) string { // the sign of a computed nan depends on the CPU
		_, text, _ := strings.Cut(s.call("EVAL", randomScript(uint64(seed)), "0"), " ")
		return strconv.Quote(signedNaN.ReplaceAllString(text, " nan "))
	}
	if os.Getenv("PONTOON_RECORD") != "" {
		redis, lines := connect(t, startRedis(t)), ""
		for seed := range scripts {
			lines += replyTo(redis, seed) + "\n"
		}
		if err := os.WriteFile(path, []byte(lines), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lines, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	own, recorded := connect(t, alone(t, "")), strings.Split(string(lines), "\n")
	for seed := range scripts {
		if got := replyTo(own, seed); got != recorded[seed] {
			t.Errorf("seed %d:\n%s\n     got %s\nRedis has %s", seed, randomScript(uint64(seed)), got, recorded[seed])
		}
	}
}

// signedNaN includes the padding of a nan.
var signedNaN = regexp.MustCompile(`(?i)[-+ ]*nan *`)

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
