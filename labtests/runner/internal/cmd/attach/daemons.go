package attach

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
)

// In 2026, go test starts server programs that were built into main beforehand. A stale
// one would test the wrong Raft, so attach rebuilds them and detach removes them.

// savedDaemon is where the student's own build of a program waits for detach.
func savedDaemon(tree *labtree.Tree, name string) string {
	return filepath.Join(tree.Src, shimDir, "saved", name)
}

func buildDaemons(ctx context.Context, goCmd goCommand, tree *labtree.Tree) error {
	for _, name := range tree.AllDaemons() {
		dir := filepath.Dir(tree.DaemonFile(name))
		imports, _ := goCmd.run(ctx, dir, "list", "-e", "-deps", name+".go")
		if !linksPontoon([]byte(imports)) {
			continue
		}
		saved := savedDaemon(tree, name)
		if err := os.MkdirAll(filepath.Dir(saved), 0o777); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(dir, name), saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if output, err := goCmd.run(ctx, dir, "build", "-buildvcs=false", "-o", name, name+".go"); err != nil && ctx.Err() == nil {
			warn("%s/%s.go does not compile on Pontoon: %s", filepath.Base(dir), name, gotool.FirstError(output))
		}
	}
	return nil
}

func restoreDaemons(tree *labtree.Tree) (changed bool, err error) {
	for _, name := range tree.AllDaemons() {
		path := strings.TrimSuffix(tree.DaemonFile(name), ".go")
		if program, err := os.ReadFile(path); err == nil && linksPontoon(program) {
			if err := os.Remove(path); err != nil {
				return changed, err
			}
			changed = true
		}
		if err := os.Rename(savedDaemon(tree, name), path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return changed, err
		}
	}
	return changed, nil
}

// linksPontoon reports whether a program, or a list of import paths, names the copy of go-shim.
func linksPontoon(data []byte) bool { return bytes.Contains(data, []byte("/"+shimDir+"/")) }
