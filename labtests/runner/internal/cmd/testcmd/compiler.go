package testcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
)

// compileError is a failed compilation, with go's output.
type compileError struct {
	head   string // what was compiled, and from whose files
	output string
}

func (e *compileError) Error() string { return e.head + ":\n" + e.output }

// compileFailed turns the error of a go command that ran in dir and printed output into
// a compileError. Errors other than go's own exit are returned unchanged.
func (s *session) compileFailed(ctx context.Context, err error, what, dir, output string) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) || ctx.Err() != nil {
		return err
	}
	head := what + cli.NotCompiling + s.overlay.With()
	if why := gotool.Reason(output); why != "" {
		return &compileError{head, why}
	}
	if !s.overlay.Raft.Own() {
		head += "; " + s.overlay.Describe()
	}
	if s.keep != "" {
		head += "; if your package uses more of another package than the lab asks for, keep that too, as in -keep kvraft,rsm, or use your own Raft with -impl own"
	}
	output = strings.TrimSpace(gotool.Absolute(output, dir))
	var generated []string
	for _, path := range gotool.FilesWithErrors(output) {
		if name := filepath.Base(path); s.overlay.Generated(path) && !slices.Contains(generated, name) {
			generated = append(generated, name)
		}
	}
	if generated != nil && !s.overlay.Raft.Own() {
		output += fmt.Sprintf("\nlabrun: the replacement for %s lacks support for this harness: the errors name the declarations that differ from the lab's.",
			strings.Join(generated, " and "))
	} else if generated != nil {
		output += fmt.Sprintf("\nlabrun: the errors in %s are in code that labrun generates, not in yours.", strings.Join(generated, " and "))
	}
	if s.hasErrorsInBundledLab(output) {
		output += "\nlabrun: " + otherYearAdvice
	}
	if s.names != nil {
		output = s.names.Replace(output)
	}
	return &compileError{head, output}
}

// buildFilter passes go test's standard error on, unless it begins with compiler errors.
type buildFilter struct {
	out    io.Writer
	begun  bool
	errors bytes.Buffer
}

func (f *buildFilter) Write(p []byte) (int, error) {
	first := !f.begun
	f.begun = true
	if f.errors.Len() > 0 || first && bytes.HasPrefix(p, []byte("# ")) {
		return f.errors.Write(p)
	}
	return f.out.Write(p)
}
