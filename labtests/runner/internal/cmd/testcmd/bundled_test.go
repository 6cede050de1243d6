package testcmd

import (
	"testing"

	"pontoon.dev/labrun/internal/labtree"
)

func TestAdvisedCommandWorksInTheCheckout(t *testing.T) {
	for _, c := range []struct {
		tree labtree.Tree
		want string
	}{
		{labtree.Tree{Layout: labtree.Modules}, "go test"},
		{labtree.Tree{Layout: labtree.Modules, NoGoMod: true}, "labrun test"},
		{labtree.Tree{Layout: labtree.GOPATH}, "labrun test"},
		{labtree.Tree{Layout: labtree.Relative}, "GO111MODULE=off go test"},
	} {
		if got := goTestCommand(&c.tree); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.tree, got, c.want)
		}
	}
}
