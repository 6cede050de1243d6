package main

import (
	"strings"
	"testing"
)

// What go test -json says of a package with a test of each kind, of one whose process
// ends amid a test, and of one that does not compile.
const said = `
{"Action":"output","Package":"p","Test":"TestA","Output":"=== RUN   TestA\n"}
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
`

func TestTally(t *testing.T) {
	for subtests, want := range map[bool]tally{false: {passed: 1, failed: 3, skipped: 1}, true: {passed: 2, failed: 3, skipped: 1}} {
		got := tally{logs: t.TempDir()}
		if err := got.read(strings.NewReader(said), subtests); err != nil {
			t.Fatal(err)
		}
		if want.logs = got.logs; got != want {
			t.Errorf("with subtests %v: %+v instead of %+v", subtests, got, want)
		}
		if got.close() == nil {
			t.Error("failed tests are no error")
		}
	}
	if (&tally{}).close() == nil {
		t.Error("no test at all is no error")
	}
}
