package workspace

import (
	"os"

	"golang.org/x/mod/modfile"
)

// WithoutRequirements returns the text of a go.mod file without the modules that it requires.
func WithoutRequirements(file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	mod, err := modfile.Parse(file, text, nil)
	if err != nil {
		return "", err
	}
	mod.SetRequire(nil)
	mod.Cleanup()
	text, err = mod.Format()
	return string(text), err
}
