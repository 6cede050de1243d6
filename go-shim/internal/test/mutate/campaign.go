package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A test is one test function, which runs in a process of its own.
type test struct {
	name, dir string
	command   []string
	mayFlake  bool // it depends on the scheduler or on the wall clock

	// The results of the run without a mutation.
	baseline outcome
	used     usage
	reaches  []string // the numbers of the switches that it read
}

var baselineLimit = usage{cpu: 10 * time.Minute, asleep: 10 * time.Minute, memory: 8 << 30}

// limit returns the usage at which a mutation counts as having made the test hang.
func (t *test) limit() usage {
	return usage{
		cpu:    10*t.used.cpu + 2*time.Second,
		asleep: 5*t.used.asleep + 10*time.Second,
		memory: 2*t.used.memory + 1<<30,
	}
}

func (t *test) cost() time.Duration { return t.used.cpu + t.used.asleep }

func (t *test) runBaseline(ctx context.Context) error {
	log, err := os.CreateTemp("", "mutate")
	if err != nil {
		return err
	}
	defer os.Remove(log.Name())
	defer log.Close()
	t.baseline, t.used, err = execute(ctx, t, "MUTATION_LOG="+log.Name(), baselineLimit)
	if err != nil {
		return err
	}
	numbers, err := io.ReadAll(log)
	t.reaches = strings.Fields(string(numbers))
	return err
}

// try runs the test with a mutation. A failure that may be chance counts only if the test then passes
// without the mutation, and fails with it again.
func (t *test) try(ctx context.Context, number string) (outcome, error) {
	result, _, err := execute(ctx, t, "MUTATION="+number, t.limit())
	if err != nil || result != failed || !t.mayFlake {
		return result, err
	}
	control, _, err := execute(ctx, t, "MUTATION=", t.limit())
	if err != nil || control != passed {
		return passed, err
	}
	result, _, err = execute(ctx, t, "MUTATION="+number, t.limit())
	return result, err
}

// A campaign runs the tests against a sample of mutations.
type campaign struct {
	tests  []*test
	sample []site
	jobs   int
	budget time.Duration // limits the cost of the tests for one mutation, unless it is 0

	mu        sync.Mutex // guards the fields below while jobs run
	out       io.Writer
	survivors []string
}

func (c *campaign) run(ctx context.Context) error {
	fmt.Fprintf(c.out, "Running %d tests without a mutation.\n", len(c.tests))
	if err := c.forEach(len(c.tests), func(i int) error { return c.tests[i].runBaseline(ctx) }); err != nil {
		return err
	}
	var total time.Duration
	for _, t := range c.tests {
		total += t.cost()
		if t.baseline != passed {
			fmt.Fprintf(c.out, "LEFT OUT: %s %s without a mutation.\n", t.name, t.baseline)
		}
	}
	c.tests = slices.DeleteFunc(c.tests, func(t *test) bool { return t.baseline != passed })
	if len(c.tests) == 0 {
		return errors.New("no test passes without a mutation")
	}
	fmt.Fprintf(c.out, "Together they take %v on an idle machine.\n", total.Round(time.Second))
	slices.SortStableFunc(c.tests, func(a, b *test) int { return cmp.Compare(a.cost(), b.cost()) })
	if err := c.forEach(len(c.sample), func(n int) error { return c.tryMutation(ctx, n) }); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "The tests detect %d of %d mutations.\n", len(c.sample)-len(c.survivors), len(c.sample))
	if len(c.survivors) > 0 {
		fmt.Fprintf(c.out, "To run the survivors again, add ONLY=%s\n", strings.Join(c.survivors, ","))
	}
	return nil
}

func (c *campaign) tryMutation(ctx context.Context, n int) error {
	number := strconv.Itoa(n)
	tests := slices.DeleteFunc(slices.Clone(c.tests), func(t *test) bool { return !slices.Contains(t.reaches, number) })
	var detail strings.Builder
	detail.WriteString(fmt.Sprint("tests that reach it: ", len(tests)))
	var spent time.Duration
	for i, t := range tests {
		spent += t.cost()
		if c.budget > 0 && spent > c.budget {
			detail.WriteString(fmt.Sprint(", over the budget: ", len(tests)-i))
			break
		}
		result, err := t.try(ctx, number)
		if err != nil {
			return err
		}
		if result != passed {
			c.report(c.sample[n], true, fmt.Sprint(t.name, " ", result))
			return nil
		}
	}
	c.report(c.sample[n], false, detail.String())
	return nil
}

func (c *campaign) report(s site, isDetected bool, detail string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	verdict := "detected"
	if !isDetected {
		verdict = "SURVIVED"
		c.survivors = append(c.survivors, s.id)
	}
	fmt.Fprintf(c.out, "%s  %v  %s\n", verdict, s, detail)
}

// forEach calls do with each number below count. A job stops at its first error.
func (c *campaign) forEach(count int, do func(int) error) error {
	var taken atomic.Int64
	results := make(chan error)
	for range c.jobs {
		go func() {
			var err error
			for i := int(taken.Add(1)); i <= count && err == nil; i = int(taken.Add(1)) {
				err = do(i - 1)
			}
			results <- err
		}()
	}
	var first error
	for range c.jobs {
		first = cmp.Or(first, <-results)
	}
	return first
}
