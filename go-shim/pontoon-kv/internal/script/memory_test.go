package script

import (
	"runtime"
	"testing"
	"time"
)

// Each script allocates more than the limit in all.
func TestGarbageDoesNotCount(t *testing.T) {
	const churn = "local function churn() for i = 1, 70 do local s = ('x'):rep(2^20) end end "
	m := NewMachine()
	for source, want := range map[string]string{
		"local s = '' for i = 1, 3000 do s = s .. 'user:' .. i .. ':session,' end return #s":                            "52893",
		"local n = 0 for i = 1, 150000 do n = n + #{i} end return n":                                                    "150000",
		"local t = {} for i = 1, 400000 do t[-i] = i t[1 - i] = nil end return t[next(t)]":                              "400000",
		"local n = 0 for i = 1, 600 do n = n + coroutine.wrap(function() coroutine.yield(1) end)() end return n":        "600",
		"for i = 1, 100 do local t = {[16000] = i} end return 1":                                                        "1",
		megabyte + "for i = 1, 100 do pcall(error, big) redis.call('echo', big) end return 1":                           "1",
		megabyte + "local t = {} for i = 1, 1000 do t[i] = big end churn() return #t":                                   "1000",
		"local s = '[' .. ('{\"a\":[1]},'):rep(2e4) .. '1]' for i = 1, 3 do cjson.encode(cjson.decode(s)) end return 1": "1",

		// A collection must leave everything else as it is.
		"local co = coroutine.wrap(function(n) while true do n = n + 1 coroutine.yield(n) end end) co(1) churn() return co()":           "3",
		"local f coroutine.wrap(function() local n = 7 f = function() return n end coroutine.yield() end)() churn() churn() return f()": "7",
		"return coroutine.wrap(function() return coroutine.wrap(function(...) pcall(churn) return ... end)(5) end)()":                   "5",
		"local words = ('a 12'):gmatch('%w+') words() churn() return words() + 0":                                                       "12",
	} {
		if got, err := run(t, m, churn+source, time.Hour); got != ":"+want+"\r\n" {
			t.Errorf("%s: %q, %v", source, got, err)
		}
	}
}

func TestListWithGapsIsStillAList(t *testing.T) {
	m := NewMachine()
	for source, want := range map[string]string{
		"local m = {} for i = 1, 70 do m[i] = {} for j = 2, 5000 do m[i][j] = 1 end end return #m":     "70",
		"local m = {} for i = 1, 70 do m[i] = {} for j = 5000, 1, -1 do m[i][j] = 1 end end return #m": "70",
		"local t = {1, 2} t[4] = 4 return #t":                                                          "4",
	} {
		if got, err := run(t, m, source, time.Hour); got != ":"+want+"\r\n" {
			t.Errorf("%s: %q, %v", source, got, err)
		}
	}
}

// garbageWatch is a host that records the heap, including its garbage, whenever the script calls it.
type garbageWatch struct {
	echoHost
	peak *uint64
}

func (h garbageWatch) Call([][]byte) (Reply, error) {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	*h.peak = max(*h.peak, stats.HeapAlloc)
	return Reply{Kind: '_'}, nil
}

// Each script tries to keep 200 MiB in a place that a census could miss. It must fail, or the memory must be freed.
func TestNoMemoryIsHiddenFromTheLimit(t *testing.T) {
	const prelude = "local t = {} local function big() redis.call('measure') return ('x'):rep(2^22) end "
	each := func(statement string) string { return "for i = 1, 50 do " + statement + " end" }
	nested := func(statement string) string {
		return "local n = 0 local function f(a, b) a, b = nil n = n + 1 if n < 50 then " + statement + " end return '' end f()"
	}
	for _, source := range []string{
		each("t[i] = big():sub(1, 99)"), each("t[i] = big():match('^.')"), each("t[i] = big():gmatch('.')"), each("t[i] = (''):gmatch(big())"),
		each("t[i] = redis.error_reply('a b' .. ('\\n'):rep(#big()))"), each("t[big() .. i] = 1"), each("KEYS[i] = big()"),
		each("t[i] = setmetatable({}, {big()})"), each("local k = big() t[i] = {[k] = 1} t[i][k] = nil"),
		each("local a, b = i, big() local function g() return a, b end t[i] = function() return a end"),
		each("t[i] = coroutine.wrap(function(...) coroutine.yield() end) t[i](big())"),
		each("local s = big() t[i] = coroutine.create(function() return s end)"),
		each("t[i] = coroutine.create(function() error({big()}) end) coroutine.resume(t[i])"),
		each("t[i] = coroutine.wrap(function() ('ab'):gsub('.', function(c) return c == 'a' and big() or coroutine.yield() end) end) t[i]()"),
		each("coroutine.wrap(function() local s = big() t[i] = function() return s end coroutine.yield() end)()"),
		each("local function deep(n) if n > 0 then deep(n - 1) else local s = big(); (function() return s end)() end end deep(300 - 5 * i)"),
		nested("('ab'):gsub('.', function(c) return c == 'a' and big() or f() end)"),
		nested("local x = setmetatable({}, {__concat = f}) .. setmetatable({}, {__concat = big}) .. 1"),
		nested("local l = {big(), big()} table.sort(l, function(a, b) l[1], l[2], a, b = nil f() end)"),
		"for i = 1, 12 do t[i] = big() end " + each("big()"),
	} {
		program, err := NewCache().Load([]byte(prelude + source))
		if err != nil {
			t.Fatal(err)
		}
		m, before, peak := NewMachine(), liveHeap(), uint64(0)
		m.Begin()
		m.deadline = time.Now().Add(time.Hour)
		reply, err := m.Run(Request{Program: program, Host: garbageWatch{peak: &peak}})
		if hasOtherError := err != errMemory && (err != nil || reply[0] == '-'); hasOtherError || peak > before+memoryMax*5/4 {
			t.Errorf("%s: %q, %v, with %d MiB on the heap", source, reply, err, (peak-before)>>20)
		}
	}
}
