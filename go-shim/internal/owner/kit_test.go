package owner

import (
	"path/filepath"

	"pontoon.dev/go-shim/internal/atomicfile"
	"pontoon.dev/go-shim/internal/pinned"
)

func writeFile(path string, content []byte) error {
	dir, err := pinned.Pin(filepath.Dir(path))
	if err != nil {
		return err
	}
	return atomicfile.Write(dir, path, content, Prepare)
}
