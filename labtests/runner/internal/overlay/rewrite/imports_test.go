package rewrite

import (
	"testing"
)

// Names that a file declares itself, and fields, are none of an import.
func TestPrefixImports(t *testing.T) {
	const text = `package raft

import (
	"fmt"
	lab "pontoon.dev/lab"
	"sync/atomic"
)

type options struct{ fmt int }

var o, n = lab.New(options{fmt: 1}), atomic.Int64{}

func f(fmt string) { o.lab(fmt) }

func g() { fmt.Println(o.fmt, "fmt.Println") }
`
	const want = `package raft

import (
	pontoonfmt "fmt"
	pontoonlab "pontoon.dev/lab"
	pontoonatomic "sync/atomic"
)

type options struct{ fmt int }

var o, n = pontoonlab.New(options{fmt: 1}), pontoonatomic.Int64{}

func f(fmt string) { o.lab(fmt) }

func g() { pontoonfmt.Println(o.fmt, "fmt.Println") }
`
	if got, err := PrefixImports(text); got != want || err != nil {
		t.Errorf("%v\n%s", err, got)
	}
}
