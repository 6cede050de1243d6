package testcmd

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gopatch"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/passes"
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

// compilePatched compiles the patched standard library if Go's cache does not have it, and
// shows the progress. Errors are left to the compilation of the tests, which follows.
func (s *session) compilePatched(ctx context.Context, screen *passes.Screen) {
	if s.goRoot == "" || screen == nil && !s.verbose {
		return
	}
	if len(s.staleStandard(ctx, "runtime")) == 0 {
		return
	}
	stale := s.staleStandard(ctx, "-deps", "-test")
	fmt.Fprintln(os.Stderr, "labrun: compiling Go's standard library with labrun's patch. This happens once, and takes up to a minute.")
	cmd := gotool.Command(ctx, s.overlay.Dir, s.env, s.goPath, slices.Concat([]string{"build", "-v"}, s.flags, stale)...)
	cmd.Stderr = &packageCounter{screen: screen, total: len(stale)}
	_ = gotool.Run(ctx, cmd)
}

// staleStandard lists the packages of the standard library that Go's cache lacks, among those that args select.
func (s *session) staleStandard(ctx context.Context, args ...string) []string {
	list := []string{"list", "-f", "{{if and .Standard .Stale}}{{.ImportPath}}{{end}}"}
	var out bytes.Buffer
	cmd := gotool.Command(ctx, s.overlay.Dir, s.env, s.goPath, slices.Concat(list, s.flags, args)...)
	cmd.Stdout = &out
	_ = gotool.Run(ctx, cmd)
	return strings.Fields(out.String())
}

// packageCounter shows the progress of go build -v, which prints one line for each package.
type packageCounter struct {
	screen      *passes.Screen
	done, total int
}

func (c *packageCounter) Write(p []byte) (int, error) {
	c.done += bytes.Count(p, []byte("\n"))
	c.screen.Draw(fmt.Sprintf("package %d of %d", min(c.done, c.total), c.total))
	return len(p), nil
}

// unoptimized returns the flag that keeps the variables of the lab's packages visible in Delve.
func (s *session) unoptimized() string {
	up, _ := filepath.Rel(s.overlay.Dir, s.overlay.Tree.Src)
	return "-gcflags=./" + filepath.ToSlash(up) + "/...=-N -l"
}
