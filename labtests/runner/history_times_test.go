package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// recorders are functions that take the times of an operation. Each returns them in some unit.
var recorders = map[string]string{
	"Since":    `call := int64(clock.Since(epoch)); work(); return call, int64(clock.Since(epoch))`,
	"Now":      `call := clock.Now().UnixNano(); work(); return call, clock.Now().UnixNano()`,
	"Mixed":    `begun := clock.Now(); work(); return begun.UnixNano(), begun.Add(clock.Since(begun)).UnixNano()`,
	"Micro":    `call := clock.Since(epoch).Microseconds(); work(); return call, clock.Since(epoch).Microseconds()`,
	"Until":    `call := -int64(clock.Until(epoch)); work(); return call, -int64(clock.Until(epoch))`,
	"Variable": `read := clock.Since; call := int64(read(epoch)); work(); return call, int64(read(epoch))`,
	"Helper":   `call := ticks.Read(); work(); return call, ticks.Read()`,
}

// recorderSource declares a map of the recorders.
func recorderSource(pkg, variable string) string {
	text := "package " + pkg + "\n\nimport (\n\tclock \"time\"\n\n\t\"6.5840/journal/ticks\"\n)\n\nvar epoch = clock.Now()\n\n"
	text += "var " + variable + " = map[string]func(work func()) (int64, int64){\n"
	for name, body := range recorders {
		text += fmt.Sprintf("\t%q: func(work func()) (int64, int64) { %s },\n", name, body)
	}
	return text + "}\n"
}

const ticksSource = `package ticks

import "time"

func Read() int64 { return time.Since(time.Unix(0, 0)).Nanoseconds() }
`

// The service's own file has a helper for the tests.
const uptimeSource = `package kvsrv

import "time"

var booted = time.Now()

func uptime() time.Duration { return time.Since(booted) }

func timed(work func()) (call, end int64) {
	call = int64(time.Since(booted))
	work()
	return call, int64(time.Since(booted))
}

func isTickEarly() bool {
	armed, ticker := time.Now(), time.NewTicker(time.Second)
	defer ticker.Stop()
	<-ticker.C
	return time.Since(armed) < time.Second
}

type span struct{ begun time.Time }

func beginSpan() span { return span{time.Now()} }

type microSpan struct{ begun int64 }

func beginMicroSpan() microSpan { return microSpan{time.Now().UnixMicro()} }
`

const orderSource = `package journal

import (
	"testing"
	"time"
)

// CheckOrder records operations of one client, of which every other one takes no time.
func CheckOrder(t *testing.T, recorders map[string]func(work func()) (int64, int64)) {
	for name, record := range recorders {
		var last int64
		for i := 0; i < 4; i++ {
			call, end := record(func() { time.Sleep(time.Duration(i%2) * time.Millisecond) })
			if end <= call || i > 0 && call <= last {
				t.Errorf("%s: operation %d ran from %d to %d, and the one before it ended at %d", name, i, call, end, last)
			}
			last = end
		}
	}
}

// IsInstant is how the bundled labs notice virtual time.
func IsInstant() bool {
	time.Now()
	begun := time.Now()
	return time.Since(begun) == 0
}
`

const orderTest = `package kvsrv

import (
	"testing"
	"time"

	"6.5840/journal"
)

func TestOrderInOwnPackage(t *testing.T) { journal.CheckOrder(t, journal.Recorders) }

func TestOrderInTests(t *testing.T) {
	testRecorders["Service"] = func(work func()) (int64, int64) { call := uptime(); work(); return int64(call), int64(uptime()) }
	testRecorders["Timed"] = func(work func()) (int64, int64) { return timed(work) }
	testRecorders["Variadic"] = func(work func()) (int64, int64) { return do(work, "get", "key") }
	journal.CheckOrder(t, testRecorders)
}

func TestOrderWithAServicesNow(t *testing.T) {
	journal.CheckOrder(t, map[string]func(func()) (int64, int64){
		"Span": func(work func()) (int64, int64) {
			s := beginSpan()
			work()
			return s.begun.UnixNano(), time.Now().UnixNano()
		},
		"SpanAndLogging": func(work func()) (int64, int64) {
			s := beginSpan()
			work()
			journal.Recorders["Since"](func() {})
			return s.begun.UnixNano(), time.Now().UnixNano()
		},
		"MicroSpan": func(work func()) (int64, int64) {
			s := beginMicroSpan()
			work()
			return s.begun, time.Now().UnixMicro()
		},
	})
}

func TestOrderKeepsAServicesTimersPunctual(t *testing.T) {
	for _, record := range journal.Recorders {
		record(func() {})
	}
	if isTickEarly() {
		t.Error("a ticker fired before its time")
	}
}

func TestOrderKeepsTheLengthOfASleep(t *testing.T) {
	for i := 0; i < 1000; i++ {
		beginMicroSpan()
	}
	begun := time.Now()
	time.Sleep(10 * time.Millisecond)
	if slept := time.Now().Sub(begun); slept < 10*time.Millisecond-time.Microsecond {
		t.Errorf("a sleep of 10 ms took %v", slept)
	}
}

// do has the parameters of a logging function.
func do(work func(), operation string, arguments ...string) (int64, int64) {
	call := time.Now().UnixNano()
	work()
	return call, time.Now().UnixNano()
}

func TestOrderTakesNoTime(t *testing.T) {
	if !journal.IsInstant() {
		t.Error("time has passed")
	}
}
`

const externalOrderTest = `package kvsrv_test

import (
	"testing"

	"6.5840/journal"
)

func TestOrderInExternalTests(t *testing.T) { journal.CheckOrder(t, externalRecorders) }
`

// The checker takes operations with equal times for concurrent, so a client could miss its own write.
func TestTimesOfAHistoryAreDistinctAndOrdered(t *testing.T) {
	t.Parallel()
	l := newLabEvenIfShort(t, 2024, func(dir string) error {
		return writeAll(dir,
			"src/journal/order.go", orderSource,
			"src/journal/recorders.go", recorderSource("journal", "Recorders"),
			"src/journal/ticks/ticks.go", ticksSource,
			"src/kvsrv/uptime.go", uptimeSource,
			"src/kvsrv/order_test.go", orderTest,
			"src/kvsrv/recorders_test.go", recorderSource("kvsrv", "testRecorders"),
			"src/kvsrv/external_order_test.go", externalOrderTest,
			"src/kvsrv/external_recorders_test.go", recorderSource("kvsrv_test", "externalRecorders"))
	})
	for _, seed := range []string{"1", "off"} {
		code, out, words := l.run(nil, "kvsrv", "-keep", "kvsrv", "-virtual", "-run", "TestOrder", "-v", "-seed", seed)
		if code != 0 || strings.Count(out, "--- PASS") != 7 {
			t.Errorf("seed %s: exit code %d\n%s%s", seed, code, out, words)
		}
	}
}

const annotationSource = `package notes

import "time"

var Times []int64

func Add() { Times = append(Times, int64(time.Since(time.Unix(0, 0)))) }
`

const chattySource = `package kvsrv

import (
	"fmt"
	"os"
	"time"

	"6.5840/notes"
)

func serve() {
	begun := time.Now()
	if os.Getenv("CHATTY") != "" {
		age := time.Since(begun)
		fmt.Println("logged", age)
		notes.Add()
	}
	id, age := time.Now().UnixNano(), time.Since(begun)
	fmt.Println("readings:", id, age)
}
`

const chattyTest = `package kvsrv

import (
	"testing"

	"6.5840/notes"
)

func TestChatty(t *testing.T) {
	notes.Add()
	serve()
}
`

// A service logs with time.Since, and through a package of the harness that reads the clock.
func TestLoggingDoesNotMoveTheClockOfAService(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2024, func(dir string) error {
		return writeAll(dir, "src/notes/notes.go", annotationSource, "src/kvsrv/chatty.go", chattySource, "src/kvsrv/chatty_test.go", chattyTest)
	})
	var readings []string
	for _, setting := range []string{"CHATTY=", "CHATTY=1"} {
		code, out, words := l.run([]string{setting}, "kvsrv", "-keep", "kvsrv", "-run", "TestChatty", "-seed", "1")
		line := regexp.MustCompile(`readings: .*`).FindString(out)
		if code != 0 || line == "" || strings.Contains(out, "logged") != (setting == "CHATTY=1") {
			t.Fatalf("%s: exit code %d\n%s%s", setting, code, out, words)
		}
		readings = append(readings, line)
	}
	if readings[0] != readings[1] {
		t.Errorf("without and with logging: %q", readings)
	}
}
