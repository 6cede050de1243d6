package main

import (
	"os"
	"strings"
	"testing"
)

func TestUsage(t *testing.T) {
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{nil, 2, "usage:"},
		{[]string{"help"}, 0, "usage:"},
		{[]string{"tset"}, 2, `unknown command "tset"`},
		{[]string{"3B", "-count", "5"}, 2, "use labrun test 3B"},
		{[]string{"4"}, 2, "use labrun test 4"},
		{[]string{"test", "-h"}, 0, "-virtual"},
		{[]string{"test", "-what"}, 2, "-what"},
		{[]string{"test", "-keep", "kvraft"}, 2, "name your checkout with -lab"},
		{[]string{"years", "-h"}, 0, "-labs"},
		{[]string{"bench", "-h"}, 0, "or else the first, is compared with the others."},
		{[]string{"compare", "-h"}, 0, `(default "pontoon,etcd,hashicorp,textbook")`},
		{[]string{"compare", "-only", "nothing"}, 2, "matches no row"},
		{[]string{"mutants", "-h"}, 0, "-suites"},
		{[]string{"mutants", "-nosuch"}, 2, "flag provided but not defined"},
		{[]string{"years", "-what"}, 2, "-what"},
		{[]string{"years"}, 2, "with -labs"},
		{[]string{"test", "-lab=~/nowhere"}, 2, "labrun: " + os.Getenv("HOME") + "/nowhere does not exist"},
		{[]string{"bench", "-impl", "pontoon,~/nowhere"}, 2, os.Getenv("HOME") + "/nowhere does not exist"},
		{[]string{"years", "labs"}, 2, `unexpected argument "labs"`},
		{[]string{"years", "-labs", "/nowhere"}, 2, "/nowhere is not a directory"},
	} {
		cmd := command(t, nil, c.args...)
		code, out, words := result(t, cmd)
		if code != c.code || !strings.Contains(out+words, c.want) {
			t.Errorf("%v: exit code %d\n%s%s", c.args, code, out, words)
		}
	}
}

func usageText() string {
	var text strings.Builder
	usage(&text)
	return text.String()
}
