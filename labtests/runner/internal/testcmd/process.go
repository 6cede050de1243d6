package testcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/mirror"
	"pontoon.dev/labrun/internal/virtual"
)

// forProcesses prepares for a tree whose servers are processes: their programs
// are built into a mirror of the tree.
func (s *session) forProcesses(tree *labtree.Tree) (*labtree.Tree, error) {
	for _, daemon := range tree.Daemons() {
		file := filepath.Join(tree.Src, "main", daemon+".go")
		if _, err := os.Stat(file); err != nil {
			return nil, fmt.Errorf("%s does not exist: restore it, it is a part of the lab that labrun needs", file)
		}
	}
	return s.mirror(tree)
}

// mirror copies the tree. Messages name the user's files instead of the copies.
func (s *session) mirror(tree *labtree.Tree) (*labtree.Tree, error) {
	copied, err := mirror.Make(tree, filepath.Join(s.work, "mirror"))
	if err == nil {
		s.names = strings.NewReplacer(copied.Src, tree.Src)
	}
	return copied, err
}

// buildDaemons compiles the servers' programs as the tests are compiled. If go
// does not, what it says is passed on.
func (s *session) buildDaemons(ctx context.Context) error {
	for _, daemon := range s.overlay.Tree.Daemons() {
		if err := s.buildProgram(ctx, filepath.Join(s.overlay.Tree.Src, "main"), "-o", daemon, daemon+".go"); err != nil {
			return err
		}
	}
	return nil
}

// buildProgram runs go build in a directory, with a file as its last argument.
func (s *session) buildProgram(ctx context.Context, dir string, args ...string) error {
	name := filepath.Join(filepath.Base(dir), args[len(args)-1])
	args = slices.Concat([]string{"build", "-buildvcs=false"}, s.flags, args)
	if s.verbose {
		fmt.Fprintf(os.Stderr, "labrun: in %s: %s %q\n", dir, s.goPath, args)
	}
	cmd := gotool.Command(ctx, dir, s.env, s.goPath, args...)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	err := gotool.Run(ctx, cmd)
	return s.compileFailed(ctx, err, name, dir, output.String())
}

// inRealTime returns how a test runs that virtual time cannot run.
func (s *session) inRealTime(program *virtual.Program) once {
	return program.InRealTime(cmp.Or(s.timeout, realTimeout)).Once
}
