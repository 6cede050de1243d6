// Package explaincmd is the command labrun explain.
package explaincmd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/diagnose"
	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/tracefile"
)

// options is what labrun explain was asked for.
type options struct {
	paths  []string
	html   string
	events bool
	view   explain.View
}

func parseOptions(args []string) (*options, error) {
	o := &options{}
	flags := flag.NewFlagSet("labrun explain", flag.ContinueOnError)
	server := flags.Int("server", trace.None, "show the events of this server instead of the servers in the finding")
	flags.DurationVar(&o.view.Around, "around", 0, "show every event within this duration of the finding, such as 200ms")
	flags.StringVar(&o.html, "html", "", "also write the trace and its findings to this file as an HTML page")
	flags.BoolVar(&o.events, "events", false, "print all events instead, one JSON object per line")
	const help = "usage: labrun explain [flags] TRACE...    (.trace files, or the directory that labrun test has kept)\n"
	if err := cli.Parse(flags, help, args); err != nil {
		return nil, err
	}
	switch {
	case flags.NArg() == 0:
		return nil, errors.New("no trace given: run labrun explain TRACE, with a .trace file or a directory that labrun test kept")
	case slices.ContainsFunc(flags.Args(), func(path string) bool { return strings.HasPrefix(path, "-") }):
		return nil, errors.New("flags come before the trace: labrun explain -html page.html TRACE")
	case o.view.Around < 0:
		return nil, fmt.Errorf("-around %v: must not be negative", o.view.Around)
	case *server < trace.None:
		return nil, fmt.Errorf("-server %d: servers are numbered from 0", *server)
	}
	o.paths = flags.Args()
	if *server >= 0 {
		o.view.Servers = []int{*server}
	}
	return o, nil
}

// Command names the rule that a trace breaks. That there is one is no error.
func Command(_ context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	// A long trace fills most of the memory, and stays until the end.
	debug.SetGCPercent(10)
	t, err := readTrace(o.paths)
	if err != nil {
		return err
	}
	if o.events {
		return writeEvents(os.Stdout, t)
	}
	found := diagnose.Findings(t, explain.Options{Output: string(readLog(o.paths[0]))})
	if o.html != "" {
		if err := diagnose.WritePage(o.html, t, found, filepath.Base(o.paths[0])); err != nil {
			return err
		}
	}
	if (o.view.Around != 0 || o.view.Servers != nil) && (len(found) == 0 || found[0].Harmless) {
		fmt.Fprintln(os.Stderr, "labrun: -around and -server have no effect without a finding; -html and -events show all events")
	}
	return explain.WriteView(os.Stdout, t, found, o.view)
}

// maxLog is the size above which a file is not a log of labrun test, which keeps 16 MB of output.
const maxLog = 64 << 20

// readLog returns the log that labrun test keeps next to a trace, or nil if there is none.
func readLog(tracePath string) []byte {
	tracePath = filepath.Clean(tracePath)
	path := strings.TrimSuffix(tracePath, filepath.Ext(tracePath)) + ".log"
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxLog {
		return nil
	}
	text, _ := os.ReadFile(path) // the trace can be explained without it
	return passes.TestOutput(text)
}

// readTrace reads a trace of one test, or of one cluster, of which each process has
// written a file.
func readTrace(paths []string) (*trace.Trace, error) {
	var files []string
	for _, path := range paths {
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("there is no trace at %s: labrun test -trace DIR writes one, and keeps the traces of failed tests", path)
		}
		if err != nil {
			return nil, err
		}
		if info.IsDir() {
			files = append(files, dirs.Matching(path, "*"+trace.Extension)...)
		} else {
			files = append(files, path)
		}
	}
	if err := checkOneTest(files, strings.Join(paths, ", ")); err != nil {
		return nil, err
	}
	t, err := tracefile.Read(paths...)
	if errors.Is(err, trace.ErrTooLong) {
		return nil, fmt.Errorf("%s: %w. Record a shorter run, or name fewer files", strings.Join(paths, ", "), trace.ErrTooLong)
	}
	return t, err
}

// beginsWithin is by which event a trace tells of its test.
const beginsWithin = 1000

// checkOneTest refuses files in which several tests recorded: each has a clock of its
// own, so that they cannot be told apart once they are merged.
func checkOneTest(files []string, where string) error {
	if len(files) < 2 {
		return nil
	}
	var tests []string
	for _, file := range files {
		t, _, err := tracefile.ReadFirst(file, beginsWithin)
		if err != nil {
			return err
		}
		if at := slices.IndexFunc(t.Events, func(e trace.Event) bool { return e.Kind == trace.TestStart }); at >= 0 {
			tests = append(tests, fmt.Sprintf("%s (%s)", file, t.Events[at].Text))
		}
	}
	if len(tests) > 1 {
		return fmt.Errorf("%s holds the traces of %d tests: name one of %s", where, len(tests), strings.Join(tests, ", "))
	}
	return nil
}
