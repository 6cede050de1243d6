package cli

import (
	"os"
	"path/filepath"
)

// CacheDir returns labrun's directory in the user's cache, which may not exist yet. It follows
// XDG_CACHE_HOME on macOS too.
func CacheDir() (string, error) {
	if dir := os.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "labrun"), nil
	}
	dir, err := os.UserCacheDir()
	return filepath.Join(dir, "labrun"), err
}
