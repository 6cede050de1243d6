package bench

import (
	"cmp"
	"os"
	"path/filepath"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/cli"
)

// defaultDetails names the files for the details of a short report, unless the user has named them.
// They are in labrun's cache, or in a new temporary directory if that cannot be created.
func defaultDetails(files *benchreport.Files) error {
	if files.HTML != "" && files.JSON != "" {
		return nil
	}
	dir, err := cli.CacheDir()
	if err != nil || os.MkdirAll(dir, 0o777) != nil {
		if dir, err = os.MkdirTemp("", "labrun-compare-"); err != nil {
			return err
		}
	}
	files.HTML = cmp.Or(files.HTML, filepath.Join(dir, "compare.html"))
	files.JSON = cmp.Or(files.JSON, filepath.Join(dir, "compare.json"))
	return nil
}

// shortPath returns a path relative to the working directory, or else to the home directory, if it is in one of them.
func shortPath(path string) string {
	here, _ := os.Getwd()       // Rel rejects "" for an absolute path
	home, _ := os.UserHomeDir() // likewise
	if !filepath.IsAbs(path) {
		return path
	}
	if relative, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(relative) {
		return relative
	}
	if relative, err := filepath.Rel(home, path); err == nil && filepath.IsLocal(relative) {
		return filepath.Join("~", relative)
	}
	return path
}
