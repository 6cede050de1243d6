package timelimit

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

const helpers = `
func within(done chan bool, d time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(d):
		return false
	}
}

func await(ready func() bool) error {
	for i := 0; i < 50; i++ {
		if ready() {
			return nil
		}
		time.Sleep(pause)
	}
	return errors.New("no")
}

func valid(v string) bool {
	time.Sleep(pause)
	if v != want {
		return false
	}
	return true
}

func (c *cluster) age() time.Duration { return time.Since(c.born) }
`

// find returns the kind of the limit in a function's body, and its source from the limit's start.
func find(t *testing.T, body string) (kind, from string) {
	t.Helper()
	text := "package p\nfunc TestX(t *testing.T) {" + body + "\n}\n" + helpers
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "x_test.go", text, 0)
	if err != nil {
		t.Fatal(err)
	}
	limits := Find([]*ast.File{file})[file]
	if len(limits) == 0 {
		return "", ""
	}
	if kind = "wait"; limits[0].Measured {
		kind = "measured"
	}
	if start := limits[0].Start; start != nil {
		from = text[set.Position(start.Pos()).Offset:]
	}
	return kind, from
}

func TestTimeLimitsAreFoundWithTheirStart(t *testing.T) {
	for _, c := range []struct{ kind, start, body string }{
		{"measured", "a :=", `work(); a := time.Now(); work(); d := time.Since(a); work(); if d > limit { t.Fatal() }`},
		{"measured", "a :=", `a := time.Now().UnixNano(); work(); if float64(time.Now().UnixNano()-a)/1e9 > 2 { t.Error() }`},
		{"measured", "end :=", `end := time.Now().Add(limit); work(); late := time.Now().After(end); if late { panic(1) }`},
		{"measured", "a :=", `for range ops { a := time.Now(); work(); if time.Since(a) > limit { t.Fatal() } }`},
		{"measured", "for range", `for range ops { a := time.Now(); work(); sum = sum + time.Since(a) }; if sum > limit { t.Fatal() }`},
		{"measured", "", `if !t.Failed() && c.age() > limit { t.Fatal() }`},
		{"measured", "a :=", `a := time.Now(); work(); switch { case time.Since(a) > limit: log.Fatal() }`},
		{"wait", "a :=", `a := time.Now(); for !ready() { if time.Since(a) > limit { t.Fatal() } }`},
		{"wait", "for time", `a := time.Now(); for time.Since(a) < limit { if ready() { return } }; if !c.ended() { note(); c.Fatalf("") }`},
		{"wait", "again:", `again: for range 9 { time.Sleep(pause); if ready() { ok = true; break again } }; if !ok { t.Fatal() }`},
		{"wait", "select", `go work(); select { case <-done: case <-time.After(limit): t.Fatal() }`},
		{"wait", "timer :=", `timer := time.NewTimer(limit); for { select { case <-results: case <-timer.C: t.Fatal() } }`},
		{"wait", "ctx, _", `ctx, _ := context.WithTimeout(parent, limit); select { case <-done: case <-ctx.Done(): t.Fatal() }`},
		{"wait", "time.Sleep", `go work(); time.Sleep(limit); select { case <-done: default: t.Fatal() }`},
		{"wait", "time.Sleep", `go work(); time.Sleep(limit); if atomic.LoadInt32(&n) != 5 { t.Fatal() }`},
		{"wait", "<-time", `go work(); <-time.After(limit); if count(7) >= want { return } else { t.Fatal() }`},
		{"wait", "go func", `go func() { n := 0; for time.Now().Before(end) { n++ }; ch <- n }(); select { case got := <-ch: if got < 9 { t.Fatal() } }`},
		{"wait", "if !within", `if !within(done, limit) { t.Fatal() }`},
		{"wait", "if err", `if err := await(ready); err != nil { t.Fatal(err) }`},
		{"wait", "res :=", `res := check(ops, time.Second); if res == porcupine.Unknown { t.Fatal() }`},
		{"wait", "switch", `switch check(ops, time.Second) { case porcupine.Illegal: t.Fatal(); case porcupine.Unknown: t.Fatal() }`},
		{"wait", "", `time.AfterFunc(limit, func() { panic(1) })`},
	} {
		kind, from := find(t, c.body)
		if kind != c.kind || !strings.HasPrefix(from, c.start) || (from == "") != (c.start == "") {
			t.Errorf("%s\ngot %q from %.20q, want %q from %q", c.body, kind, from, c.kind, c.start)
		}
	}
}

func TestOtherFailuresAreNotTimeLimits(t *testing.T) {
	for _, body := range []string{
		`t.Fatal("too slow: a timeout")`,
		`time.Sleep(pause); if got := get(); got != want { t.Fatal() }`,
		`time.Sleep(pause); if committed(7) > 0 { t.Fatal() }`,
		`time.Sleep(pause); if !reflect.DeepEqual(got, want) { t.Fatal() }`,
		`time.Sleep(pause); if ok := linearizable(ops); !ok { t.Fatal() }`,
		`time.Sleep(pause); if err := put(); err != nil { t.Fatal() }`,
		`time.Sleep(pause); if index < 2 || index > 3 { t.Fatal() }`,
		`time.Sleep(pause); for _, l := range leaders { if len(l) < 1 { t.Fatal() } }`,
		`for time.Since(a) < limit { time.Sleep(pause); if leaders() > 1 { t.Fatal() } }`,
		`select { case <-done: t.Fatal(); case <-time.After(limit): }`,
		`select { case <-tick.C: if a != b { t.Fatal() } }`,
		`go func() { time.Sleep(pause) }(); if !ok { t.Fatal() }`,
		`r := rand.New(rand.NewSource(time.Now().UnixNano())); if get(r.Int()) > r.Int() { t.Fatal() }`,
		`if check(ops, time.Second) == porcupine.Illegal { t.Fatal() }`,
		`if !valid(get()) { t.Fatal() }`,
		`if within(done, limit) { t.Fatal() }`,
		`err := await(ready); err = put(); if err != nil { t.Fatal() }`,
		`time.Sleep(pause); if t.Fail(); x {}`,
		`time.Sleep(pause); failLeader(); network.Fail(2)`,
		`a, b = b, a; if a > b { t.Fatal() }`,
	} {
		if kind, _ := find(t, body); kind != "" {
			t.Errorf("%s\nis taken for a limit of kind %s", body, kind)
		}
	}
}
