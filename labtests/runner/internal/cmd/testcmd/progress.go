package testcmd

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/progress"
)

// FirstVirtualBuild announces the compilation of the patched standard library.
const FirstVirtualBuild = "labrun: building Go's standard library for virtual time, which takes about a minute the first time"

// showsBuilds reports whether short builds are announced too. A script that runs labrun gets only the long ones.
func (s *session) showsBuilds() bool {
	if s.repeating {
		return false // the main session is drawing its own progress
	}
	return s.verbose || s.showsSteps() || progress.IsTerminal(os.Stderr)
}

// announceBuild begins a phase if Go's cache lacks something that the tests need. go test does not say
// what it compiles, so this compiles the packages ahead of it, and leaves it the test files and the errors.
func (s *session) announceBuild(ctx context.Context, meter *progress.Meter) {
	if s.goRoot != "" && s.isRuntimeStale(ctx) {
		meter.Begin(FirstVirtualBuild)
		return
	}
	if !s.showsBuilds() {
		return
	}
	// Not go list -export, which compiles nothing since Go 1.28.
	args := slices.Concat([]string{"build", "-v", "-o", os.DevNull}, s.flags, []string{".", "testing"})
	cmd := gotool.Command(ctx, s.overlay.Dir, s.env, s.goPath, args...)
	cmd.Stderr = meter.Go("labrun: building the tests", io.Discard)
	_ = gotool.Run(ctx, cmd)
}

// isRuntimeStale reports whether Go's cache lacks package runtime, and thus nearly all of the standard library.
func (s *session) isRuntimeStale(ctx context.Context) bool {
	args := slices.Concat([]string{"list", "-f", "{{.Stale}}"}, s.flags, []string{"runtime"})
	var out strings.Builder
	cmd := gotool.Command(ctx, s.overlay.Dir, s.env, s.goPath, args...)
	cmd.Stdout = &out
	return gotool.Run(ctx, cmd) == nil && out.String() == "true\n"
}
