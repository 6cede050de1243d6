package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// What go test -json says of a package with a test of each kind, of one whose process
// ends outside a test, of one that does not compile, and of one whose process ends amid a test.
const said = `{"Action":"output","Package":"p","Test":"TestA","Output":"=== RUN   TestA\n"}
{"Action":"pass","Package":"p","Test":"TestA/one"}
{"Action":"pass","Package":"p","Test":"TestA/two/b"}
{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestB/one","Output":"b_test.go:7: no leader\n"}
{"Action":"fail","Package":"p","Test":"TestB/one"}
{"Action":"fail","Package":"p","Test":"TestB"}
{"Action":"skip","Package":"p","Test":"TestC"}
{"Action":"fail","Package":"p"}
{"Action":"output","Package":"q","Output":"exit status 2\n"}
{"Action":"fail","Package":"q"}
{"Action":"build-output","ImportPath":"r","Output":"syntax error\n"}
{"Action":"build-fail","ImportPath":"r"}
{"Action":"fail","Package":"r","FailedBuild":"r"}
{"Action":"run","Package":"s","Test":"TestD"}
{"Action":"output","Package":"s","Test":"TestD","Output":"fatal: no space\n"}
{"Action":"fail","Package":"s"}
`

func TestTally(t *testing.T) {
	for subtests, want := range map[bool]tally{false: {passed: 1, failed: 4, skipped: 1}, true: {passed: 2, failed: 4, skipped: 1}} {
		got := tally{logs: t.TempDir()}
		if err := got.read(strings.NewReader(said), subtests); err != nil {
			t.Fatal(err)
		}
		if got.passed != want.passed || got.failed != want.failed || got.skipped != want.skipped {
			t.Errorf("with subtests %v: %+v instead of %+v", subtests, got, want)
		}
		for name, text := range map[string]string{"p-TestB/one.txt": "no leader", "s-TestD.txt": "no space"} {
			if kept, err := os.ReadFile(filepath.Join(got.logs, name)); !strings.Contains(string(kept), text) {
				t.Errorf("%s has %q, not %q: %v", name, kept, text, err)
			}
		}
		if got.close() == nil {
			t.Error("failed tests are no error")
		}
	}
	if (&tally{}).close() == nil {
		t.Error("no test at all is no error")
	}
}
