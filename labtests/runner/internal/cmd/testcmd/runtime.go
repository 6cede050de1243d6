package testcmd

import (
	"maps"
	"path/filepath"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gopatch"
	"pontoon.dev/labrun/internal/gotool"
)

// patchGo adds the patch for seeded runs to the overlay.
func (s *session) patchGo() error {
	dir, err := cli.CacheDir()
	if err != nil {
		dir = s.work
	}
	installed := gotool.Root(s.goPath)
	root, err := gopatch.Root(installed, dir)
	if err != nil {
		if root, err = gopatch.Root(installed, s.work); err != nil {
			return err
		}
	}
	files, err := gopatch.Seeds(root)
	if err != nil {
		return err
	}
	maps.Copy(files, s.overlay.Patched)
	s.overlay.Patched, s.goRoot = files, root
	return nil
}

// unoptimized returns the flag that keeps the variables of the lab's packages visible in Delve.
func (s *session) unoptimized() string {
	up, _ := filepath.Rel(s.overlay.Dir, s.overlay.Tree.Src)
	return "-gcflags=./" + filepath.ToSlash(up) + "/...=-N -l"
}
