package script

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// The replies are those of Redis 7.0.
func TestResultsAreThoseOfLua(t *testing.T) {
	const changesN = "local t, n = {}, 1 local function f() n = n + 1 return 5 end "
	m := NewMachine()
	for source, want := range map[string]string{
		"local n = 0 while true do if false then n = 100 end n = n + 1 if n > 3 then break end end return n": "4",
		"local n = 0 repeat if false then n = 100 end n = n + 1 until n > 3 return n":                        "4",
		"local n = 0 for _, v in pairs({1, 2, 3}) do if false then local unused end n = n + v end return n":  "6",

		"return math.floor(1000 * 1.2^3), math.pow(1.05, 40), '1.05' ^ 40":   "1727 7.0399887121247 7.0399887121247",
		"return tonumber('+f', 16), tonumber('-1', 16)":                      "15 1.844674407371e+19",
		"return tonumber(('f'):rep(20), 16), tonumber('-nan')":               "1.844674407371e+19 -nan",
		"return bit.tobit(2^53 + 2), bit.tobit(1e100)":                       "1 630506365",
		"return string.format('%#x %+x %X %05f', 0, 1, 2^64, 1/0)":           "0 1 0   inf",
		"return math.log10(1e15) == 15, math.log(5e-324), math.modf(1/0)":    "true -744.44007192138 inf 0",
		"return pcall(next, {a = 1, b = 2}, 'c')":                            "false invalid key to 'next'",
		"local x = tonumber('0') return -x, x * -1, x / -2, -x - x, -x + -x": "-0 -0 -0 -0 -0",
		"return -0, 1 / 0": "-0 -inf",
		"local t = setmetatable({}, {__mul = function() error('x', 2) end}) return pcall(function() return t * t end)": "false user_script:2: x",

		"return select(2^32 + 2, 'a', 'b')":                                  "b",
		"return ({" + strings.Repeat("1, ", 50) + "[1] = 2})[1]":             "2",
		changesN + "t[n] = f() return t[1], t[2]":                            "nil 5",
		changesN + "return n % f(), n ^ f(), ({[n] = f()})[4]":               "2 243 5",
		"return pcall(table.sort, {1, 1, 1, 1}, function() return true end)": "false invalid order function for sorting",
	} {
		got, err := run(t, m, `local function show(...) local t = {...} for i = 1, select("#", ...) do t[i] = tostring(t[i]) end return t end
			return {ok = table.concat(show((function() `+source+" end)()), ' ')}", time.Hour)
		if got != "+"+want+"\r\n" {
			t.Errorf("%s: %q, %v; want %s", source, got, err, want)
		}
	}
}

// cpuTime returns the least CPU time of three runs of a script, which includes its compilation.
func cpuTime(t *testing.T, source string) time.Duration {
	t.Helper()
	now := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	m, least := NewMachine(), time.Hour
	for range 3 {
		before := now()
		if got, err := run(t, m, source, time.Hour); err != nil || got[0] == '-' {
			t.Fatalf("%.100s: %q, %v", source, got, err)
		}
		least = min(least, now()-before)
	}
	return least
}

// A quadratic cost would be over 30 times that of the control, which does as many operations.
func TestCostsAreNotQuadratic(t *testing.T) {
	const fill = "local t = {} for i = 1, 16000 do t[i] = i end "
	const reading = fill + "for i = 1, 16000 do local x = t[#t] + table.getn(t) end"
	sums := func(count, terms int) string {
		return "local x = 1 " + strings.Repeat("x=x"+strings.Repeat("+1", terms)+" ", count)
	}
	for source, control := range map[string]string{
		fill + "while #t > 0 do table.remove(t) end":                                                  reading,
		fill + "for i = 1, 16000 do t[i] = nil end for i = 1, 16000 do t[#t + 1] = i t[#t] = nil end": reading,
		"local t = {} for i = 1, 16000 do t[-i] = i t[next(t)] = nil end":                             reading,
		sums(8, 990): sums(792, 10),
	} {
		if cost, usual := cpuTime(t, source), cpuTime(t, control); cost > 10*usual {
			t.Errorf("%.120s takes %v, and its control %v", source, cost, usual)
		}
	}
}
