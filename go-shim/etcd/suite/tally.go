package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"gotest.tools/gotestsum/testjson"
)

// tally counts tests, and keeps the output of those that fail.
type tally struct {
	logs                    string // directory for that output
	subtests                bool   // count each test that has no subtests, instead of each test function
	ended                   string // the latest test: the subtests of a test end before it
	passed, failed, skipped int
}

// read follows a run of go test -json.
func (t *tally) read(from io.Reader, subtests bool) error {
	t.subtests = subtests
	run, err := testjson.ScanTestOutput(testjson.ScanConfig{Stdout: from, Handler: t})
	fmt.Print(strings.Join(run.Errors(), "")) // the compiler's
	for _, name := range run.Packages() {
		if pkg := run.Package(name); pkg.Result() == testjson.ActionFail && len(pkg.Failed) == 0 {
			t.failed++ // it did not compile, or its process ended outside a test
		}
	}
	return err
}

// Event implements [testjson.EventHandler].
func (t *tally) Event(e testjson.TestEvent, run *testjson.Execution) error {
	if !e.Action.IsTerminal() {
		return nil
	}
	pkg := run.Package(e.Package)
	if e.PackageEvent() {
		fmt.Printf("%-4s %7.1f s  %s\n", e.Action, e.Elapsed, strings.TrimPrefix(e.Package, etcdPath))
		if pkg.TestMainFailed() {
			fmt.Print(pkg.Output(0))
		}
		return nil
	}
	if e.Action == testjson.ActionFail {
		t.show(e, strings.Join(pkg.OutputLines(pkg.LastFailedByName(e.Test)), ""))
	}
	counts := !testjson.TestName(e.Test).IsSubTest()
	if t.subtests {
		counts = !strings.HasPrefix(t.ended, e.Test+"/")
	}
	if counts {
		t.count(e.Action)
	}
	t.ended = e.Test
	return nil
}

// Err implements [testjson.EventHandler]. The standard error of go test is not read here.
func (*tally) Err(string) error { return nil }

// count adds a test. Now and then it says how far the run is.
func (t *tally) count(action testjson.Action) {
	*map[testjson.Action]*int{"pass": &t.passed, "skip": &t.skipped, "fail": &t.failed}[action]++
	if done := t.passed + t.skipped + t.failed; done%50 == 0 {
		fmt.Printf("…    %d tests are done\n", done)
	}
}

// show prints what a failed test says, without the servers' logs, and keeps all
// of it in a file.
func (t *tally) show(e testjson.TestEvent, output string) {
	path := filepath.Join(t.logs, strings.ReplaceAll(strings.TrimPrefix(e.Package, etcdPath+"tests/v3/"), "/", "-")+"-"+e.Test+".txt")
	if err := keep(path, output); err != nil {
		fmt.Println(err)
	}
	fmt.Printf("FAIL %7.1f s  %s: %s\n", max(e.Elapsed, 0), e.Test, path)
	said := 0
	for line := range strings.SplitSeq(output, "\n") {
		log := strings.Contains(line, "logger.go:") || strings.HasPrefix(line, "{") || strings.HasPrefix(line, "=== ")
		if said < 30 && !log && strings.TrimSpace(line) != "" {
			fmt.Println("    " + line)
			said++
		}
	}
}

// keep writes output to a file, after that of earlier failures of the same test.
func keep(path, output string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	_, err = file.WriteString(output)
	return errors.Join(err, file.Close())
}

// close prints the closing line. Failed tests, or none at all, are an error.
func (t *tally) close() error {
	fmt.Printf("%d passed, %d failed, %d skipped\n", t.passed, t.failed, t.skipped)
	switch {
	case t.failed > 0:
		return errors.New("etcd's tests failed")
	case t.passed == 0:
		return errors.New("no test ran")
	}
	return nil
}
