package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// tally counts tests, and keeps the output of those that fail.
type tally struct {
	logs                    string // folder for that output
	passed, failed, skipped int
}

// event is a line of go test -json.
type event struct {
	Action, Package, ImportPath, Test, Output, FailedBuild string
	Elapsed                                                float64
}

// read follows a run of go test. It counts test functions, or with subtests every test
// that has none itself.
func (t *tally) read(from io.Reader, subtests bool) error {
	ended := ""                             // the latest test: the subtests of a test end before it
	output := map[string]*strings.Builder{} // of each test function, or of a package beside them
	failures := map[string]int{}            // by package
	for decoder := json.NewDecoder(from); ; {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the output of go test is not JSON: %w", err)
		}
		function, _, _ := strings.Cut(e.Test, "/")
		key := e.Package + e.ImportPath + "." + function
		counts := function != "" && function == e.Test
		if subtests {
			counts = e.Test != "" && !strings.HasPrefix(ended, e.Test+"/")
		}
		switch e.Action {
		case "output", "build-output":
			if output[key] == nil {
				output[key] = &strings.Builder{}
			}
			output[key].WriteString(e.Output)
		case "pass", "skip", "fail":
			if e.Test == "" {
				t.endPackage(e, failures[e.Package], output[key], output[e.FailedBuild+"."])
			} else if e.Action == "fail" && function == e.Test {
				failures[e.Package]++
				t.show(e, output[key].String())
			}
			if counts {
				t.count(e.Action)
			}
			if function == e.Test {
				delete(output, key)
			}
			ended = e.Test
		}
	}
}

// count adds a test. Now and then it says how far the run is.
func (t *tally) count(action string) {
	*map[string]*int{"pass": &t.passed, "skip": &t.skipped, "fail": &t.failed}[action]++
	if done := t.passed + t.skipped + t.failed; done%50 == 0 {
		fmt.Printf("…    %d tests are done\n", done)
	}
}

// endPackage prints how a package went. One that fails without a failed test did
// not compile, or its process ended early.
func (t *tally) endPackage(e event, failures int, outputs ...*strings.Builder) {
	fmt.Printf("%-4s %7.1f s  %s\n", e.Action, e.Elapsed, strings.TrimPrefix(e.Package, etcdPath))
	if e.Action == "fail" && failures == 0 {
		t.failed++
		for _, output := range outputs {
			if output != nil {
				fmt.Print(output)
				output.Reset() // the two may be one
			}
		}
	}
}

// show prints what a failed test says, without the servers' logs, and keeps all
// of it in a file.
func (t *tally) show(e event, output string) {
	path := filepath.Join(t.logs, strings.ReplaceAll(strings.TrimPrefix(e.Package, etcdPath+"tests/v3/"), "/", "-")+"-"+e.Test+".txt")
	if err := keep(path, output); err != nil {
		fmt.Println(err)
	}
	fmt.Printf("FAIL %7.1f s  %s: %s\n", e.Elapsed, e.Test, path)
	said := 0
	for _, line := range strings.Split(output, "\n") {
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
