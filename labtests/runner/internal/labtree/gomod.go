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

// moduleDir returns the directory of the go.mod that governs dir, looking no
// higher than top, or "" if there is none.
func moduleDir(dir, top string) string {
	for {
		if isFile(filepath.Join(dir, "go.mod")) {
			return dir
		}
		if dir == top || dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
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
