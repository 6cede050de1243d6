package script

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// echoHost replies to every command with its arguments.
type echoHost struct{}

func (echoHost) HeldBytes() int { return 0 }

func (echoHost) Call(args [][]byte) (Reply, error) {
	list := Reply{Kind: '*'}
	for _, arg := range args {
		list.Items = append(list.Items, Reply{Kind: '$', Data: arg})
	}
	return list, nil
}

// run gives a script this much time, so that the tests of the other limits do not depend on the machine's speed.
func run(t *testing.T, m *Machine, source string, limit time.Duration) (string, error) {
	t.Helper()
	program, err := NewCache().Load([]byte(source))
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	m.Begin()
	m.deadline = time.Now().Add(limit)
	reply, err := m.Run(Request{Program: program, Host: echoHost{}})
	return string(reply), err
}

func expectUsable(t *testing.T, m *Machine) {
	t.Helper()
	if got, err := run(t, m, "local n = 1 pcall(function() n = n + 1 end) return n", time.Hour); got != ":2\r\n" {
		t.Errorf("the next script returns %q, %v", got, err)
	}
}

const megabyte = "local big = string.rep('x', 2^20) "

// heapWatch is a host that records the live heap whenever the script calls it.
type heapWatch struct {
	echoHost
	peak *uint64
}

func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

func (h heapWatch) Call([][]byte) (Reply, error) {
	*h.peak = max(*h.peak, liveHeap())
	return Reply{Kind: '_'}, nil
}

// Each script keeps what it allocates. The real heap shows whether the charges are high enough.
func TestChargesCoverTheLiveHeap(t *testing.T) {
	for _, kept := range []string{
		"i", "i .. ''", "{}", "{i}", "{a = i}", "{a = i, [0.5] = i}", "{[16000] = i}", "function() return i end", "('x'):gmatch('.')",
		"coroutine.wrap(function() end)", "loadstring('return 1')", "loadstring(code)", "cjson.decode('[[1],{\"a\":\"b\"}]')",
		"redis.error_reply('x')",
		"loadstring(string.rep('a=function()end ', 200))",
		"select(2, pcall(error, 'x'))", "(function() local x = i for j = 1, 40 do x = x + 0.5 end return x end)()",
	} {
		source := fmt.Sprintf(`local t, next, code = {}, 8192, string.rep("f(a.b, 1, {}) ", 200)
			for i = 1, 1e9 do t[i] = %s if gcinfo() > next then next = next + 16384 redis.call("measure") end end`, kept)
		program, err := NewCache().Load([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		m, before, peak := NewMachine(), liveHeap(), uint64(0)
		m.Begin()
		m.deadline = time.Now().Add(time.Hour)
		if _, err := m.Run(Request{Program: program, Host: heapWatch{peak: &peak}}); err != errMemory || peak > before+memoryMax*5/4 {
			t.Errorf("%s: %v, with %d MiB on the heap", kept, err, (peak-before)>>20)
		}
	}
}

func TestScriptsFailAtTheirLimits(t *testing.T) {
	m := NewMachine()
	for want, sources := range map[error][]string{
		errMemory: {
			"return string.rep('x', 2^30)", "return string.rep('xyz', 2^31 - 1)", "local s = 'x' while true do s = s .. s end",
			"local t = {} while true do table.insert(t, 1) end", "local t = {} for i = 1, 1e9 do rawset(t, -i, i) end",
			"local f while true do local g = f f = function() return g end end", "local t while true do t = {t} end",
			"local function f(...) local t = {...} return f(t, unpack({}, 1, 5000)) end f()",
			megabyte + "return big:gsub('', big)", megabyte + "return big:gsub('.*', string.rep('%0', 1000))",
			megabyte + "local t = {} for i = 1, 999 do t[i] = big end return table.concat(t)",
			megabyte + "local t = {} for i = 1, 999 do t[i] = big end return string.format(string.rep('%s', 999), unpack(t))",
			megabyte + "local t = {} for i = 1, 999 do t[i] = big end return redis.call(unpack(t))",
			megabyte + "local t = {} while true do t[#t + 1] = big:upper() end", megabyte + "load(function() return big end)",
			megabyte + "local t = {big} for i = 1, 40 do t = {t, t} end return cjson.encode(t)",
			megabyte + "local t = {} while true do t[#t + 1] = select(2, pcall(error, big .. 1)) end",
			"return cjson.decode('[' .. string.rep('[],', 1e6) .. '1]')", "local function f() coroutine.wrap(f)() end f()",
			"pcall(string.rep, 'x', 2^30) return 1", "xpcall(function() string.rep('x', 2^30) end, function() return 1 end) return 1",
			"coroutine.resume(coroutine.create(function() string.rep('x', 2^30) end)) return 1",
		},
		errStack: {
			"local function f() return 1 + f() end f()", "local function f() return 1 + f() end pcall(f) return 1",
			"local function f(...) return f(1, 2, 3, 4, 5, 6, 7, 8, ...) end f()", "local function f() ('x'):gsub('x', f) end f()",
			"local t = setmetatable({}, {__index = function(t, k) return t[k] + 1 end}) return t.x",
			"local t = setmetatable({}, {__tostring = tostring}) return tostring(t)",
			"local function f() return 1 + f() end coroutine.resume(coroutine.create(f)) return 1",
			"coroutine.resume(coroutine.create(function() end), unpack({}, 1, 5000)) return 1",
		},
		errProtected: {"local function f() pcall(f) end f()"},
		errNesting:   {"local t = {} t[1] = t return t", "local t = {} t.map = {a = t} return t"},
		errReply:     {"local t = {1} for i = 1, 60 do t = {t, t, string.rep('x', 1000)} end return t", "return string.rep('x', 21 * 2^20)"},
		errPattern:   {"return string.rep('a', 5000):find(string.rep('a?', 5000))"},
		errNumeral:   {"return tonumber(('1'):rep(2^24))", "return ('1'):rep(5000) + 1", "return cjson.decode(('1'):rep(5000))"},
		errSource:    {"loadstring(string.rep(' ', 1e5))"},
	} {
		for _, source := range sources {
			if got, err := run(t, m, source, time.Hour); err != want {
				t.Errorf("%s: %.100q, %v; want %v", source, got, err, want)
			}
			expectUsable(t, m)
		}
	}
}

// None of these would end within hours, and none allocates.
func TestEndlessScriptsRunOutOfTime(t *testing.T) {
	m, goroutines := NewMachine(), runtime.NumGoroutine()
	for _, source := range []string{
		"while true do end", "local function f() return f() end f()", "local function f() while true do end end while true do pcall(f) end",
		"local function f() while true do end end xpcall(f, f)", "coroutine.resume(coroutine.create(function() while true do end end)) return 1",
		"local co = coroutine.wrap(function() while true do coroutine.yield() end end) while true do co() end",
		"return string.find(string.rep('a', 200), string.rep('a*', 30) .. 'b')",
		"return string.gsub(string.rep('a', 200), string.rep('.-', 30) .. 'b', '')",
		"local s = string.rep('(', 2^23) return s:match('%b()')", "local s = string.rep('x', 2^24) return s:find(s:sub(2^23) .. 'y', 1, true)",
		megabyte + "return big:find('[' .. big:upper() .. ']')", "table.insert({}, -2^31, 1)",
		"local s, t = (' '):rep(2^24) .. 1, {} for i = 1, 7000 do t[i] = s end return string.char(unpack(t))",
		"local k = ('x'):rep(2^25) return #{" + strings.Repeat("[k]=1,", 9000) + "}",
		"table.sort({1, 2}, function() while true do end end)",
		megabyte + "local other = big .. 'y' while big < other do end", "loadstring('while true do end')()",
	} {
		if got, err := run(t, m, source, 0); err != errTime {
			t.Errorf("%s: %.100q, %v", source, got, err)
		}
		expectUsable(t, m)
	}
	if now := runtime.NumGoroutine(); now > goroutines {
		t.Errorf("%d coroutines are left", now-goroutines)
	}
}

func TestLongStringsConvertToNumbers(t *testing.T) {
	const source = "return {tonumber(('0'):rep(4000) .. 7 .. (' '):rep(9000)), not tonumber(('x'):rep(2^24))}"
	if got, err := run(t, NewMachine(), source, time.Hour); got != "*2\r\n:7\r\n:1\r\n" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestShortScriptSurvivesAStall(t *testing.T) {
	if got, err := run(t, NewMachine(), "local n = 0 for i = 1, 20 do n = n + i end return n", -time.Hour); got != ":210\r\n" {
		t.Errorf("%q, %v", got, err)
	}
}

// Every table that a script can reach must reject changes, and the list of globals is closed.
func TestScriptCanChangeNothingThatOutlivesIt(t *testing.T) {
	got, err := run(t, NewMachine(), `local seen, names = {[KEYS] = true, [ARGV] = true}, {}
		local function visit(v)
			if v == nil or seen[v] then return end
			seen[v] = true
			visit(getmetatable(v))
			if type(v) ~= "table" then return end
			assert(not pcall(rawset, v, "x", 1) and not pcall(setmetatable, v, nil) and not pcall(function() v[next(v)] = 1 end))
			for _, field in pairs(v) do visit(field) end
		end
		visit(_G)
		for name in pairs(_G) do names[#names + 1] = name end
		table.sort(names)
		return {ok = table.concat(names, " ")}`, time.Hour)
	want := "+ARGV KEYS _G _VERSION assert bit cjson collectgarbage coroutine error gcinfo getmetatable ipairs load loadstring math next pairs " +
		"pcall rawequal rawget rawset redis select setmetatable string table tonumber tostring type unpack xpcall\r\n"
	if got != want {
		t.Errorf("%q, %v", got, err)
	}
}

func TestLongOrDeepSourcesAreRejected(t *testing.T) {
	for _, source := range []string{
		"return " + strings.Repeat("not ", 10_000) + "1", "return " + strings.Repeat("{", 20_000) + strings.Repeat("}", 20_000),
		"return 1" + strings.Repeat("+a", 30_000), "return {" + strings.Repeat("1,", 30_000) + "}", strings.Repeat(" ", sourceMax+1),
		strings.Repeat("a=function()end ", functionsMax+1),
	} {
		if _, err := NewCache().Load([]byte(source)); err == nil {
			t.Errorf("%.30s… compiles", source)
		}
	}
}

func TestCompilerDoesNotStartWhatWouldEndTooLate(t *testing.T) {
	constants := func(count int) (source string) {
		for i := range count {
			source += fmt.Sprintf("%c%c%c,", 'A'+i%26, 'A'+i/26%26, 'A'+i/26/26)
		}
		return "return {" + source + "}"
	}
	if _, err := NewCache().Load([]byte(constants(16_000))); err != errTime {
		t.Errorf("16,000 constants: %v", err)
	}
	m := NewMachine() // whose time is over
	if _, err := m.Load(NewCache(), []byte(constants(8000))); err != errTime {
		t.Errorf("8,000 constants without time: %v", err)
	}
	if _, err := m.Load(NewCache(), []byte(constants(1000))); err != nil {
		t.Errorf("1,000 constants in the time of grace: %v", err)
	}
}

func TestCacheDropsTheLeastRecentlyUsedScripts(t *testing.T) {
	for padding, most := range map[int]int{0: cacheScriptsMax, 60_000: cacheSourceMax / 60_000} {
		cache := NewCache()
		var names []string
		for i := range 2 * most {
			p, err := cache.Load(fmt.Appendf(nil, "return %d%s", i, strings.Repeat(" ", padding)))
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, p.Name)
			cache.Find(names[0])
		}
		kept := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return cache.Find(name) == nil })
		if len(kept) != most || kept[0] != names[0] {
			t.Errorf("%d of %d scripts are kept, want %d with the first", len(kept), len(names), most)
		}
	}
}
