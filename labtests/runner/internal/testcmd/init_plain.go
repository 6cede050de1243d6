package testcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"time"

	"pontoon.dev/labrun/internal/virtual"
)

// runPlainWithInitFallback runs the lab's own go test, and runs it again if it has failed only for lack of
// the student's init functions.
func (s *session) runPlainWithInitFallback(ctx context.Context, root string) error {
	if !s.mayNeedInits() {
		return s.runPlain(ctx, os.Stdout)
	}
	failed, err := s.runPlainAndListFailures(ctx)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || ctx.Err() != nil || !s.failuresNeedInits(ctx, failed) {
		return err
	}
	fmt.Fprintln(os.Stderr, "labrun: go test starts again, with your init functions.")
	s.keepInit = true
	if err := s.begin(ctx, root, s.tree); err != nil {
		return err
	}
	return s.runPlain(ctx, os.Stdout)
}

// runPlainAndListFailures is runPlain, and also returns the names of the failed tests.
// It makes its own pipe, because package exec fails a command whose test has left a process behind with one.
func (s *session) runPlainAndListFailures(ctx context.Context) ([]string, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	var failed failedTests
	out := io.MultiWriter(&failed, os.Stdout)
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, err := io.Copy(out, reader)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			_ = reader.Close() // if standard output is broken, go test must not wait for room in the pipe
		}
	}()
	err = s.runPlain(ctx, writer)
	_ = writer.Close()
	_ = reader.SetReadDeadline(time.Now())
	<-copied
	// A process outside the killed group can keep the pipe open, so reading the rest has a deadline.
	// Writing it has none, because a pager may be slow.
	_ = reader.SetReadDeadline(time.Now().Add(time.Second))
	rest, _ := io.ReadAll(reader)
	_, _ = out.Write(rest)
	return failed.names, err
}

// failuresNeedInits runs the failed tests in virtual time, and reports whether they all need the init functions.
// After a crash in another goroutine, go test names no test. The first test that fails here then decides.
func (s *session) failuresNeedInits(ctx context.Context, failed []string) bool {
	ctx, cancel := context.WithTimeout(ctx, referenceTimeout)
	defer cancel()
	o := *s.options
	o.race = false
	other, program, err := s.compileVariant(ctx, o, instruments{virtual: true, entry: true}, s.tree.Processes())
	if err != nil {
		return false
	}
	run := other.addInitFallback(program)
	try := func(test string) (passesWithout, needsInits bool) {
		outcome := run(ctx, test)
		for _, note := range outcome.Notes {
			fmt.Fprintln(os.Stderr, "labrun:", note)
		}
		needsInits = other.inits.isNeededBy(test)
		return !needsInits && outcome.Verdict != virtual.Fail && ctx.Err() == nil, needsInits
	}
	for _, test := range failed {
		if _, needsInits := try(test); !needsInits {
			return false
		}
	}
	if len(failed) > 0 {
		return true
	}
	for _, test := range s.sel.Names {
		if passesWithout, needsInits := try(test); !passesWithout {
			return needsInits
		}
	}
	return false
}

// failedTests is a writer that finds the names of the failed tests in the output of go test.
type failedTests struct {
	names []string
	tail  []byte // of the output so far, in which a line may have begun
}

// failLine may follow output that lacks a newline.
var failLine = regexp.MustCompile(`--- FAIL: (Test[^\s/]*) \(`)

func (f *failedTests) Write(p []byte) (int, error) {
	const maxLineBytes = 512
	text := slices.Concat(f.tail, p)
	for _, match := range failLine.FindAllSubmatch(text, -1) {
		if name := string(match[1]); !slices.Contains(f.names, name) {
			f.names = append(f.names, name)
		}
	}
	f.tail = text[max(0, len(text)-maxLineBytes):]
	return len(p), nil
}
