package testcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"

	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/virtual"
)

// runPlainWithInitFallback runs the lab's own go test, and runs it again if it has failed only for lack of
// the student's init functions.
func (s *session) runPlainWithInitFallback(ctx context.Context, root string) error {
	if !s.mayNeedInits() {
		return s.runPlain(ctx, os.Stdout)
	}
	output := &plainOutput{}
	err := s.runPlainInto(ctx, io.MultiWriter(output, os.Stdout))
	var exit *exec.ExitError
	if !errors.As(err, &exit) || ctx.Err() != nil || !s.failuresNeedInits(ctx, output) {
		return err
	}
	fmt.Fprintln(os.Stderr, "labrun: go test starts again, with your init functions.")
	s.keepInit = true
	if err := s.begin(ctx, root, s.tree); err != nil {
		return err
	}
	return s.runPlain(ctx, os.Stdout)
}

// failuresNeedInits runs the failed tests in virtual time, and reports whether they all need the init functions
// and have failed in the same way under go test. After a crash in another goroutine, go test names no test.
// The first test that fails here then decides.
func (s *session) failuresNeedInits(ctx context.Context, output *plainOutput) bool {
	ctx, cancel := context.WithTimeout(ctx, referenceTimeout)
	defer cancel()
	o := *s.options
	o.race = false
	other, program, err := s.compileVariant(ctx, o, instruments{virtual: true, entry: true}, s.tree.Processes())
	if err != nil || !other.mayNeedInits() { // the tag race may have selected their files
		return false
	}
	run := other.addInitFallback(program)
	try := func(test string) (passesWithout, needsInits bool) {
		outcome := run(ctx, test)
		for _, note := range outcome.Notes {
			fmt.Fprintln(os.Stderr, "labrun:", note)
		}
		if seen, isNeeded := other.inits.symptomWithout(test); isNeeded {
			return false, seen.occursIn(string(output.end))
		}
		return outcome.Verdict != virtual.Fail && ctx.Err() == nil, false
	}
	for _, test := range output.failed {
		if _, needsInits := try(test); !needsInits {
			return false
		}
	}
	if len(output.failed) > 0 {
		return true
	}
	for _, test := range s.sel.Names {
		if passesWithout, needsInits := try(test); !passesWithout {
			return needsInits
		}
	}
	return false
}

// plainOutput is a writer for the output of go test.
type plainOutput struct {
	failed []string // the names of the failed tests
	end    []byte   // the last bytes
}

func (o *plainOutput) Write(p []byte) (int, error) {
	const maxLineBytes, maxEndBytes = 512, 1 << 20
	lineStart := max(0, len(o.end)-maxLineBytes) // a line may have begun in an earlier write
	o.end = append(o.end, p...)
	for _, match := range passes.FailLine.FindAllSubmatch(o.end[lineStart:], -1) {
		if name := string(match[1]); !slices.Contains(o.failed, name) {
			o.failed = append(o.failed, name)
		}
	}
	o.end = o.end[max(0, len(o.end)-maxEndBytes):]
	return len(p), nil
}
