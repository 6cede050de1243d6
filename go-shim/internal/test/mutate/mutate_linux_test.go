package main

import (
	"context"
	"slices"
	"strings"
	"testing"
)

const exampleSource = `package p

var calls int

func Allows(n int, isOpen, isAdmin bool) bool {
	calls++
	if n < 3 && isOpen || isAdmin {
		return true
	}
	return n >= 9
}
`

const exampleTests = `package p

import "testing"

func TestAllows(t *testing.T) {
	if !Allows(2, true, false) || Allows(3, true, false) {
		t.Fail()
	}
}

func TestBroken(t *testing.T) { t.Fatal(Allows(9, false, true)) }
`

func example() tree {
	return tree{
		"go.mod":      []byte("module example\ngo 1.22\n"),
		"p/p.go":      []byte(exampleSource),
		"p/p_test.go": []byte(exampleTests),
	}
}

func TestMeasureListsWhatTheTestsMiss(t *testing.T) {
	var out strings.Builder
	o := options{paths: []string{"p"}, work: t.TempDir(), count: 100, jobs: 2}
	if err := measure(context.Background(), o, goPackage{"p"}, example(), &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"LEFT OUT: p/TestBroken fails",
		"p/p.go:6  drop  `calls++`  tests that reach it: 1",
		"true  `isOpen`  tests that reach it: 0",
		"false  `isAdmin`  tests that reach it: 0",
		"boundary  `n >= 9`  tests that reach it: 0",
		"boundary  `n < 3`  p/TestAllows fails",
		"The tests detect 4 of 8 mutations.",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
}

func TestSampleDependsOnTheSeedAndNotOnLines(t *testing.T) {
	sample := func(prefix string, seed uint64, count int) (ids []string) {
		sites, err := findSites(goPackage{"p"}, tree{"p/p.go": []byte(prefix + exampleSource)}, []string{"p"})
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range draw(sites, seed, count) {
			ids = append(ids, s.id)
		}
		return ids
	}
	first := sample("", 1, 4)
	if moved := sample("\n\n", 1, 6); !slices.Equal(first, moved[:4]) {
		t.Errorf("%v does not start with %v", moved, first)
	}
	if slices.Equal(first, sample("", 2, 4)) {
		t.Error("two seeds draw the same sample")
	}
}

func TestUnknownPathOrIDIsAnError(t *testing.T) {
	for want, o := range map[string]options{
		"q has no code":             {paths: []string{"p", "q"}},
		"no mutation has the ID 12": {paths: []string{"p"}, only: []string{"12"}},
	} {
		err := measure(context.Background(), o, goPackage{"p"}, example(), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestHangsAreStopped(t *testing.T) {
	// The loop outlasts the limit for sleep, which must not count the time in which a thread can run.
	limit := usage{cpu: 3 * pollInterval, asleep: pollInterval, memory: 1 << 30}
	for script, want := range map[string]outcome{"while :; do :; done": spins, "sleep 1000": blocks} {
		got, _, err := execute(context.Background(), &test{command: []string{"sh", "-c", script}}, "MUTATION=", limit)
		if got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", script, got, err, want)
		}
	}
}

func TestChanceFailureIsNotADetection(t *testing.T) {
	for script, want := range map[string]outcome{
		`[ -z "$MUTATION" ]`: failed,
		"! mkdir once":       passed,
		"false":              passed,
	} {
		flaky := test{dir: t.TempDir(), command: []string{"sh", "-c", script}, mayFlake: true}
		if got, err := flaky.try(context.Background(), "0"); got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", script, got, err, want)
		}
	}
}

func TestBudgetLeavesOutTheSlowestTests(t *testing.T) {
	var out strings.Builder
	c := campaign{sample: []site{{}}, budget: 3, out: &out}
	for _, program := range []string{"true", "false"} {
		c.tests = append(c.tests, &test{command: []string{program}, used: usage{cpu: 2}, reaches: []string{"0"}})
	}
	err := c.tryMutation(context.Background(), 0)
	if err != nil || !strings.Contains(out.String(), "reach it: 2, over the budget: 1") {
		t.Errorf("got %q, %v", &out, err)
	}
}
