package testcmd

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gopatch"
	"pontoon.dev/labrun/internal/gotool"
)

// patchGo adds a patch of Go's standard library to the overlay.
func (s *session) patchGo(patch func(goRoot string) (gopatch.Files, error)) error {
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
	files, err := patch(root)
	if err != nil || len(files) == 0 {
		return err
	}
	maps.Copy(files, s.overlay.Patched)
	s.overlay.Patched, s.goRoot = files, root
	return nil
}

// patchForRace keeps the race detector from crashing in virtual time without seeds. If it
// cannot, the tests run in real time, or with -virtual after a warning.
func (s *session) patchForRace() {
	switch err := s.patchGo(gopatch.Race); {
	case err != nil && s.virtual:
		fmt.Fprintf(os.Stderr, "labrun: %v: if a test crashes with SIGSEGV or a ThreadSanitizer error, use -real\n", err)
	case err != nil:
		s.obstacle = "the race detector can crash in virtual time, and " + err.Error()
	}
}

// unoptimized returns the flag that keeps the variables of the lab's packages visible in Delve.
func (s *session) unoptimized() string {
	up, _ := filepath.Rel(s.overlay.Dir, s.overlay.Tree.Src)
	return "-gcflags=./" + filepath.ToSlash(up) + "/...=-N -l"
}
