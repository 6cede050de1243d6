package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/progress"
	"pontoon.dev/labrun/internal/shell"
)

// vetHeading is the line that go test prints above the findings of vet.
var vetHeading = regexp.MustCompile(`(?m)^# \[.*\]\n`)

// runPlain is the lab's own go test, with its output and its exit code.
func (s *session) runPlain(ctx context.Context, stdout *os.File) error {
	if err := s.load(ctx); err != nil {
		return err
	}
	if s.tree.Processes() && s.tree.MapReduce() {
		if err := s.buildMapReduce(ctx); err != nil {
			return err
		}
	}
	meter := progress.New(os.Stderr)
	s.announceBuild(ctx, meter)
	meter.End()
	args, env, err := s.plainCommand(ctx)
	if err != nil {
		return err
	}
	if s.verbose {
		fmt.Fprintf(os.Stderr, "labrun: %s\n", shell.Join(s.goPath, args...))
	} else if s.showsSteps() {
		short := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return len(arg) > 24 })
		fmt.Fprintf(os.Stderr, "labrun: %s …\n", shell.Join("go", short...))
	}
	cmd := gotool.Command(ctx, s.overlay.Dir, env, s.goPath, args...)
	stderr := &buildFilter{out: os.Stderr}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	err = gotool.Run(ctx, cmd)
	switch output := stderr.errors.String(); {
	case err == nil, ctx.Err() != nil, output == "":
		fmt.Fprint(os.Stderr, output) // warnings
		return err
	case vetHeading.MatchString(output):
		s.printVetFindings(vetHeading.Split(output, 2)[1])
		return cli.ErrFailed
	default:
		return s.compileFailed(ctx, err, "package "+s.overlay.Name, s.overlay.Dir, output)
	}
}

// plainCommand returns the arguments and the environment of go test. The user's GOFLAGS apply to the user's code.
func (s *session) plainCommand(ctx context.Context) (args, env []string, err error) {
	var users userFlags
	if s.testsUsersCode(s.tree) {
		if users, err = readUserFlags(ctx, s.goPath); err != nil {
			return nil, nil, err
		}
	}
	setting, err := users.setting()
	return s.plainArguments(users), append(slices.Clone(s.env), setting), err
}

func (s *session) plainArguments(users userFlags) []string {
	args := slices.Concat([]string{"test"}, users.mergeInto(s.flags), []string{"-count=1"})
	if !s.wantsVet() {
		args = append(args, "-vet=off")
	}
	if _, isSet := users.lookup("timeout"); !isSet || s.timeout != 0 {
		args = append(args, fmt.Sprint("-timeout=", s.realTimeout()))
	}
	if s.sel.Pattern != "" {
		args = append(args, "-run="+s.sel.Pattern)
	}
	if s.failFast {
		args = append(args, "-failfast")
	}
	if s.verbose {
		args = append(args, "-v")
	}
	return args
}

// wantsVet is false for the MapReduce lab of 2017 and 2018, in which vet rejects one of the course's own files.
func (s *session) wantsVet() bool { return s.testsUsersGo(s.tree) && s.tree.Name() != "mapreduce" }

// realTimeout is the limit of one process on the wall clock.
func (s *session) realTimeout() time.Duration {
	if s.testsUsersCode(s.tree) {
		return cmp.Or(s.timeout, goTestLimit)
	}
	return cmp.Or(s.timeout, longLimit)
}

func (s *session) printVetFindings(findings string) {
	findings = gotool.Absolute(findings, s.overlay.Dir)
	if s.names != nil {
		findings = s.names.Replace(findings)
	}
	s.vetReport = fmt.Sprintf("labrun: go test runs no test, because go vet rejects package %s:\n%s\n", s.overlay.Name, strings.TrimSpace(findings))
	fmt.Fprint(os.Stderr, s.vetReport)
}

// runPlainInto is runPlain with a writer for its output.
// It makes its own pipe, because package exec fails a command whose test has left a process behind with one.
func (s *session) runPlainInto(ctx context.Context, out io.Writer) error {
	reader, writer, err := os.Pipe()
	if err != nil {
		return err
	}
	defer reader.Close()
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
	return err
}
