package mirror

import (
	"io/fs"
	"os"
	"path/filepath"

	"pontoon.dev/labrun/internal/labtree"
)

// Every process gets its own copy, and students keep gigabytes of logs beside their sources.
const (
	maxCopiedFile    = 1 << 20
	maxCopiedBytes   = 4 << 20
	maxCopiedEntries = 500
)

// Workdir is what a Raft finds around its working directory under go test, such as a directory for logs or a file
// of settings. Scenarios and benchmarks run in copies of it, so that they write nothing to the checkout.
type Workdir struct {
	root, pkg string            // pkg is relative to root, like the following
	dirs      []string          // parents first
	files     map[string][]byte // without Go's sources
	size      int
}

// ReadWorkdir reads the directory of a package, and then those directories of its checkout that are not packages.
func ReadWorkdir(src, pkg string) *Workdir {
	w := &Workdir{root: src, files: map[string][]byte{}}
	if !labtree.Within(src, pkg) {
		w.root = pkg
	} else if filepath.Base(src) == "src" {
		w.root = filepath.Dir(src)
	}
	w.pkg, _ = filepath.Rel(w.root, pkg) // both are absolute
	w.read(w.pkg)
	if w.pkg != "." {
		w.read(".")
	}
	return w
}

// read goes level by level, so that the limits leave out the deepest files.
func (w *Workdir) read(top string) {
	for queue := []string{top}; len(queue) > 0; queue = queue[1:] {
		entries, _ := os.ReadDir(filepath.Join(w.root, queue[0])) // the Raft could not read it either
		for _, entry := range entries {
			name := filepath.Join(queue[0], entry.Name())
			switch info, err := os.Stat(filepath.Join(w.root, name)); {
			case err != nil:
			case info.IsDir() && w.wantsDir(name):
				w.dirs = append(w.dirs, name)
				queue = append(queue, name)
			case w.wantsFile(info):
				w.files[name], _ = os.ReadFile(filepath.Join(w.root, name))
				w.size += len(w.files[name])
			}
		}
	}
}

func (w *Workdir) wantsDir(name string) bool {
	if name == w.pkg || filepath.Base(name) == ".git" || len(w.dirs) == maxCopiedEntries {
		return false
	}
	sources, _ := labtree.GoFiles(filepath.Join(w.root, name))
	return len(sources) == 0 || labtree.Within(w.pkg, name) || labtree.Within(name, w.pkg)
}

func (w *Workdir) wantsFile(info fs.FileInfo) bool {
	fits := len(w.files) < maxCopiedEntries && info.Size() <= int64(min(maxCopiedFile, maxCopiedBytes-w.size))
	return fits && info.Mode().IsRegular() && filepath.Ext(info.Name()) != ".go"
}

// CopyTo returns the directory of the package in a new copy.
func (w *Workdir) CopyTo(root string) (string, error) {
	for _, dir := range append([]string{w.pkg}, w.dirs...) {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o777); err != nil {
			return "", err
		}
	}
	for name, data := range w.files {
		if err := os.WriteFile(filepath.Join(root, name), data, 0o666); err != nil {
			return "", err
		}
	}
	return filepath.Join(root, w.pkg), nil
}
