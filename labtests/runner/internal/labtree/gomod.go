package labtree

import (
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"
)

// readGoMod returns the module path and the go line of a go.mod file. Unknown
// directives are left for go to report.
func readGoMod(file string) (module, goLine string, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", "", err
	}
	mod, err := modfile.ParseLax(file, text, nil)
	if err != nil {
		return "", "", err
	}
	if mod.Module != nil {
		module = mod.Module.Mod.Path
	}
	if mod.Go != nil {
		goLine = mod.Go.Version
	}
	return module, goLine, nil
}

// moduleDir returns the directory of the go.mod that governs dir, or "".
func moduleDir(dir string) string { return nearest(dir, "go.mod") }

// IsInModule reports whether a go.mod governs dir.
func IsInModule(dir string) bool { return moduleDir(dir) != "" }

// nearest returns the nearest directory at or above dir that has a file, or "".
func nearest(dir, file string) string {
	for ; !isFile(filepath.Join(dir, file)); dir = filepath.Dir(dir) {
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
	return dir
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// GoLine returns the go line of a go.mod file.
func GoLine(file string) (string, error) {
	_, line, err := readGoMod(file)
	return line, err
}
