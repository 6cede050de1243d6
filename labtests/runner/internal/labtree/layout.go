package labtree

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// readLayout determines how the packages find each other from the path by which the
// harness imports labrpc ("" if it does not). goLine is used if go.mod is missing.
func (t *Tree) readLayout(labrpc, goLine string) error {
	t.readNetwork(labrpc)
	t.NoGoMod = false
	modDir := moduleDir(t.Raft)
	switch {
	case strings.HasPrefix(labrpc, "."), labrpc == "" && modDir == "":
		t.Layout = Relative
		return nil
	case labrpc != "" && t.Import == "" && (filepath.Base(t.Src) == "src" || !replaces(modDir, labrpc)):
		t.Layout, t.GoPath = GOPATH, ""
		if filepath.Base(t.Src) == "src" {
			t.GoPath = filepath.Dir(t.Src)
		}
		return nil
	}
	t.Layout = Modules
	if modDir != "" {
		if err := t.readModule(modDir); err != nil {
			return err
		}
		// A go.mod further up may belong to an unrelated project.
		rel, _ := filepath.Rel(modDir, t.Src)
		if labrpc == "" || Within(filepath.Dir(t.Src), modDir) || path.Join(t.Module, filepath.ToSlash(rel)) == t.Import {
			return nil
		}
	}
	t.ModDir, t.Module, t.GoLine, t.WorkFile = "", "", "", ""
	if root, ok := strings.CutSuffix(t.Src, filepath.FromSlash("/src/"+t.Import)); ok {
		t.Layout, t.GoPath = GOPATH, root
		return nil
	}
	t.ModDir, t.Module, t.GoLine, t.NoGoMod = t.Src, t.Import, goLine, true
	return nil
}

// readModule reads the go.mod in dir, and finds the workspace that uses it.
func (t *Tree) readModule(dir string) (err error) {
	t.ModDir, t.WorkFile = dir, workFile(dir)
	t.Module, t.GoLine, err = readGoMod(filepath.Join(dir, "go.mod"))
	return err
}

// replaces reports whether the go.mod in dir has a replace directive for a module.
func replaces(dir, module string) bool {
	file := filepath.Join(dir, "go.mod")
	text, err := os.ReadFile(file)
	if dir == "" || err != nil {
		return false
	}
	mod, err := modfile.Parse(file, text, nil)
	return err == nil && slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool { return r.Old.Path == module })
}

// workFile returns the nearest go.work at or above a module's directory if it uses the
// module, and "" otherwise.
func workFile(modDir string) string {
	dir := nearest(modDir, "go.work")
	if dir == "" {
		return ""
	}
	file := filepath.Join(dir, "go.work")
	text, _ := os.ReadFile(file)
	work, err := modfile.ParseWork(file, text, nil)
	if err != nil || !slices.ContainsFunc(work.Use, func(use *modfile.Use) bool {
		return realDir(filepath.Join(dir, use.Path)) == modDir || realDir(use.Path) == modDir
	}) {
		return ""
	}
	return file
}
