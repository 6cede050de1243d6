// Package dirs finds files in a directory whose path may contain any character.
package dirs

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Matching returns the sorted paths below dir that match a pattern of [path.Match]. Unlike filepath.Glob on a joined
// path, it never reads dir as a pattern. A directory that cannot be read has no matches.
func Matching(dir, pattern string) []string {
	names, err := fs.Glob(os.DirFS(dir), pattern)
	if err != nil {
		panic("dirs: invalid pattern " + pattern)
	}
	for i, name := range names {
		names[i] = filepath.Join(dir, filepath.FromSlash(name))
	}
	return names
}
