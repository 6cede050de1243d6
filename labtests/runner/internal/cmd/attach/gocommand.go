package attach

import (
	"cmp"
	"context"
	"fmt"
	"go/build"
	"go/version"
	"os/exec"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
)

// goCommand is go as the student runs it in the checkout.
type goCommand struct {
	path string
	env  []string
}

// goSettings is the environment that go test needs in the years without a module.
func goSettings(tree *labtree.Tree) []string {
	switch tree.Layout {
	case labtree.GOPATH:
		return []string{"GO111MODULE=off", "GOPATH=" + tree.GoPath}
	case labtree.Relative:
		return []string{"GO111MODULE=off"}
	}
	return nil
}

// findGo checks that the student's own go command can build Pontoon. A toolchain that
// labrun selects would not help, because go test runs without labrun.
func findGo(tree *labtree.Tree) (goCommand, error) {
	c := goCommand{env: gotool.Environ(goSettings(tree)...)}
	if tree.Layout == labtree.GOPATH {
		c.env = append(c.env, "GOPATH="+tree.GoPath+string(filepath.ListSeparator)+build.Default.GOPATH)
	}
	ask := exec.Command("go", "env", "-json=false", "GOVERSION")
	ask.Dir, ask.Env = tree.Raft, c.env
	out, _ := ask.Output() // gotool.Find reports a go that is missing or broken
	if own := strings.TrimSpace(string(out)); version.IsValid(own) && version.Compare(own, gotool.Oldest) < 0 {
		advice := gotool.InstallGo
		if tree.Layout == labtree.Modules && gotool.CanDownload(own) {
			advice += ", or put " + gotool.SelectGo + " before this command and before go test"
		}
		return c, fmt.Errorf("go test would use %s, which is too old: %s", own, advice)
	}
	var err error
	c.path, err = gotool.Find(tree.Raft)
	return c, err
}

// run runs go in dir and returns its output, with absolute paths.
func (c goCommand) run(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := gotool.Command(ctx, dir, c.env, c.path, args...)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	err := gotool.Run(ctx, cmd)
	return cmp.Or(gotool.Reason(output.String()), strings.TrimSpace(gotool.Absolute(output.String(), dir))), err
}
