//go:build cgo && !pontoon_external && !pontoon_none

package lab

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"time"
)

// librarySources are the files and directories of a checkout from which the library is built.
var librarySources = []string{
	"rust/core/src", "rust/store/src", "rust/ffi/src", "rust/ffi/build.rs", "rust/process",
	"rust/core/Cargo.toml", "rust/store/Cargo.toml", "rust/ffi/Cargo.toml", "Cargo.toml", "Cargo.lock",
}

// Plain go test cannot rebuild the library, so it warns of an old one. It does not fail, because git
// also changes the times of files. labrun builds the library itself, and sets one of the tags above.
func init() {
	_, file, _, _ := runtime.Caller(0)
	root := filepath.Join(filepath.Dir(file), "..", "..")
	if source := changedSource(os.DirFS(root), time.Now()); source != "" {
		fmt.Fprintf(os.Stderr, "pontoon: warning: the Rust source has changed since the library was built (%s): "+
			"run make build in %s\n", source, root)
	}
}

// linkedLibrary has the time at which the last successful make build began; see shimlib.sh.
const linkedLibrary = "go-shim/internal/core/lib/libpontoon_" + runtime.GOOS + "_" + runtime.GOARCH + ".a"

// changedSource returns a source file that is newer than the library, or "". Outside a checkout there is none.
func changedSource(checkout fs.FS, now time.Time) (changed string) {
	library, err := fs.Stat(checkout, linkedLibrary)
	if err != nil {
		return ""
	}
	for _, source := range librarySources {
		_ = fs.WalkDir(checkout, source, func(name string, entry fs.DirEntry, err error) error {
			isSource := name == source || path.Ext(name) == ".rs"
			if err != nil || entry.IsDir() || !isSource {
				return nil
			}
			info, err := entry.Info()
			// No build would catch up with a time in the future.
			if err == nil && info.ModTime().After(library.ModTime()) && !info.ModTime().After(now) {
				changed = name
			}
			return nil
		})
	}
	return changed
}
