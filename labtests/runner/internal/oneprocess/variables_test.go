package oneprocess

import (
	"slices"
	"strings"
	"testing"
)

// separate analyzes a Raft with these declarations, whose Make has this body. It returns the
// variables of which each process gets a copy.
func separate(t *testing.T, declarations, body string) (copied string, err error) {
	t.Helper()
	const imports = `import ("errors"; "fmt"; "log"; "math/rand/v2"; "os"; "regexp"; "slices"; "sort"; "sync"; "sync/atomic"; "time"; "lab/util")`
	files := map[string]map[string][]byte{
		"/src/raft": {
			"raft.go":      []byte("package raft\n" + imports + "\n" + declarations + "\nfunc Make(me int) {\n" + body + "\n}\n"),
			"raft_test.go": []byte("package raft\nfunc TestAll() { client() }\n"),
		},
		"/src/util":   {"util.go": []byte("package util\nvar Count int\n")},
		"/src/server": {"main.go": []byte("package main\nimport \"lab/raft\"\nfunc main() { raft.Make(0) }\n")},
	}
	l, err := load(Lab{
		Src: "/src", Import: "lab", Tested: "/src/raft", Programs: []string{"/src/server"},
		Students: func(dir string) bool { return dir == "/src/raft" }, Read: func(dir string) map[string][]byte { return files[dir] },
	})
	if err != nil {
		t.Fatal(err)
	}
	err = l.separateVariables()
	var names []string
	for _, f := range l.files {
		for _, e := range f.edits {
			names = append(names, string(f.text[e.From:e.To]))
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " "), err
}

func TestServerStateInAVariableNeedsProcesses(t *testing.T) {
	for _, c := range [][2]string{
		{"var x int", "x++"},
		{"var x int", "x = me; if x > 0 { return }"},
		{"var x int64", "atomic.AddInt64(&x, 1)"},
		{"var x atomic.Int64", "x.Add(1)"},
		{"var x sync.Map", "x.Store(me, 1)"},
		{"var x = map[int]int{}", "x[me] = 1"},
		{"var x = map[int]int{}", "delete(x, me)"},
		{"var x = map[int]int{}", "alias := x; alias[me] = 1"},
		{"var x = map[int]int{}\nfunc put(m map[int]int) { m[0] = 1 }", "put(x)"},
		{"var x []int", "x = append(x, me)"},
		{"var x = []int{2, 1}", "sort.Ints(x)"},
		{"var x [3]struct{ term int }", "x[me].term++"},
		{"var x = make(chan int, 1)", "x <- me"},
		{"var x = make(chan int, 1)", "for range x {}"},
		{"var x = rand.New(rand.NewPCG(1, 2))", "x.IntN(5)"},
		{"var x sync.WaitGroup", "x.Add(1)"},
		{"var x = rand.Int64()", "_ = x"},
		{"var x int64\nfunc init() { x = time.Now().UnixNano() }", "_ = x"},
		{"type T struct{ n int }\nfunc (t *T) a() { t.b() }\nfunc (t *T) b() { t.n++ }\nvar x T", "x.a()"},
		{"type T struct{ m map[int]int }\nfunc (t T) a() { t.m[0]++ }\nvar x T", "x.a()"},
		{"var x int\ntype Raft struct{}\nfunc (*Raft) Handler() { x++ }", "_ = &Raft{}"},
		{"var x int\nvar f = func() { x++ }", "f()"},
		{"func nonce() int64 { return draw() }\nfunc draw() int64 { return rand.Int64() }\nvar x = nonce()", "_ = x"},
		{"var x int64\nfunc nonce() int64 { return rand.Int64() }\nfunc init() { x = nonce() }", "_ = x"},
		{"var x = func() int64 { return rand.Int64() }()", "_ = x"},
		{"var x = sync.OnceValue(func() int { return rand.Int() })", "x()"},
		{"func counter() func() int { n := 0; return func() int { n++; return n } }\nvar x = counter()", "x()"},
		{"var x = new(sync.Mutex)", "x.Lock(); time.Sleep(1); x.Unlock()"},
		{"var x = &sync.Once{}", "x.Do(func() {})"},
		{"var x = make([]sync.Mutex, 7)", "x[me].Lock(); time.Sleep(1); x[me].Unlock()"},
		{"type T struct{ n int }\nvar x = []*T{{}}", "for _, t := range x { t.n++ }"},
		{"var x = map[int]int{}\nfunc client() { x[0] = 1 }", "_ = x[0]"},
	} {
		if _, err := separate(t, c[0], c[1]); err == nil || !strings.Contains(err.Error(), "variable x ") || !strings.Contains(err.Error(), " at raft/raft.go:") {
			t.Errorf("%q: %v", c, err)
		}
	}
	if _, err := separate(t, "", "util.Count++"); err == nil || !strings.Contains(err.Error(), "variable Count is written at raft/raft.go:5") {
		t.Errorf("a variable of another package: %v", err)
	}
}

func TestHarmlessVariablesStayInOneProcess(t *testing.T) {
	for _, c := range [][3]string{ // declarations, body, copied variables
		{"var timeout = 5 * time.Second", "d := timeout; time.Sleep(d + timeout)", ""},
		{"var beat = time.Duration(100) * time.Millisecond", "d := beat; _ = d", ""},
		{"var names = map[int]string{}\nvar all = []int{1}", "_ = names[me]; for range all {}; _ = slices.Contains(all, len(names))", ""},
		{`var errStale = errors.New("")`, "err := errStale; _ = err.Error()", ""},
		{`var pattern = regexp.MustCompile("")`, `pattern.MatchString("")`, ""},
		{`var out = log.New(os.Stderr, "", 0)`, `out.SetPrefix(""); out.Printf("")`, ""},
		{"var pool = sync.Pool{}", "pool.Put(pool.Get())", ""},
		{"var level int\nfunc setUp() { level = 2 }\nfunc init() { setUp() }", "_ = level", ""},
		{"var begin = time.Now()", "fmt.Println(time.Since(begin))", ""},
		{"type T struct{ n int }\nfunc (t *T) get() int { return t.n }\nvar x = &T{}", "x.get()", ""},
		{"var draw = func() int { return rand.Int() }", "draw()", ""},
		{"func f(n int) int { return f(n - 1) }\nvar x = f(1)", "_ = x", ""},
		{"var printMu = &sync.Mutex{}\nfunc DPrintf() { printMu.Lock(); printMu.Unlock() }", "DPrintf()", ""},
		{"var x int\nfunc unused() { x++ }", "_ = x", ""},
		{"var x int", "x := 0; x++", ""},
		{"var ids atomic.Int64\nfunc client() { ids.Add(1) }", "", ""},
		{"var x int\nfunc client() { x++ }", "_ = x", "x"},
		{"var mu sync.Mutex", "mu.Lock(); time.Sleep(1); mu.Unlock()", "mu"},
		{"var once sync.Once", "once.Do(func() {})", "once"},
		{"var debugStart time.Time", "debugStart = time.Now()", "debugStart"},
		{"var t0 time.Time\nfunc DPrintf() { _ = time.Since(t0) }", "t0 = time.Now(); DPrintf()", "t0"},
		{"var on bool", `on = os.Getenv("V") != ""; if on { fmt.Println() }`, "on"},
		{"var out *log.Logger\nvar once sync.Once", `once.Do(func() { out = log.Default() }); out.Print()`, "once out"},
		{"type L struct{ mu sync.Mutex }\nfunc (l *L) Printf() { l.mu.Lock(); l.mu.Unlock() }\nvar logger = &L{}", "logger.Printf()", ""},
	} {
		if copied, err := separate(t, c[0], c[1]); err != nil || copied != c[2] {
			t.Errorf("%q: copies of %q, %v", c, copied, err)
		}
	}
}
