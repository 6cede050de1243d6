package passes

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"pontoon.dev/labrun/internal/shell"
)

// Keeper keeps what there is of failed runs in a directory, which it makes for
// the first of them. Any goroutine may use it.
type Keeper struct {
	Dir  string              // "" makes a new one in the directory for temporary files
	Warn func(reason string) // is told once if nothing can be kept

	mu           sync.Mutex
	made, broken bool
}

// Path returns a path in the directory, "" if there is no directory.
func (k *Keeper) Path(name string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.broken {
		return ""
	}
	if !k.made {
		var err error
		if k.Dir == "" {
			k.Dir, err = os.MkdirTemp("", time.Now().Format("labrun-failures-20060102-150405-"))
		} else {
			err = os.MkdirAll(k.Dir, 0o777)
		}
		if err != nil {
			k.give(err)
			return ""
		}
		k.made = true
	}
	return filepath.Join(k.Dir, name)
}

func (k *Keeper) give(err error) {
	k.broken = true
	k.Warn(fmt.Sprintf("the logs of failed tests are not kept: %v", err))
}

// Made tells whether anything is kept.
func (k *Keeper) Made() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.made && !k.broken
}

// Base is the name of a run's files, without what they end in.
func Base(test string, pass int) string { return fmt.Sprintf("%s-%03d", test, pass) }

// Base is that of this run.
func (r *Run) Base() string { return Base(r.Test, r.Pass) }

// log writes a run's output to a file, and returns its path.
func (k *Keeper) log(r *Run) string {
	path := k.Path(r.Base() + ".log")
	if path == "" {
		return ""
	}
	text := slices.Clone(r.Output)
	if r.Timed != nil {
		text = slices.Clone(r.Timed)
	}
	if r.Reason != "" {
		text = fmt.Appendf(text, "labrun: %s\n", r.Reason)
	}
	if r.Blame != "" {
		text = fmt.Appendf(text, "labrun: %s\n", r.Blame)
	}
	if r.Repeat != "" {
		text = fmt.Appendf(text, "labrun: repeat it with: %s\n", r.Repeat)
	}
	if err := os.WriteFile(path, appendReport(text, r), 0o666); err != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		if !k.broken {
			k.give(err)
		}
		return ""
	}
	return path
}

// reportHeading begins the part of a log that explains the failure.
const reportHeading = "\nlabrun: the full report follows\n"

func appendReport(log []byte, r *Run) []byte {
	report := r.fullReport()
	if report == nil {
		return log
	}
	report = append(slices.Sorted(maps.Values(r.Unread)), report...)
	log = fmt.Appendf(log, "%s\n%s\n", reportHeading, strings.Join(report, "\n"))
	if r.Trace == "" {
		return log
	}
	return fmt.Appendf(log, "\nlabrun: for other views of the trace: %s\n", ExplainCommand(r.Trace))
}

// ExplainCommand returns the shell command that explains a trace.
func ExplainCommand(trace string) string {
	return shell.Join("labrun", "explain", shell.Operand(trace))
}

// TestOutput returns a log without the explanation at its end.
func TestOutput(log []byte) []byte {
	output, _, _ := bytes.Cut(log, []byte(reportHeading))
	return output
}

// addReport replaces the explanation in a run's log, after experiments have added to it.
func (k *Keeper) addReport(r *Run) {
	if r.Experiments == nil && r.checked == nil {
		return
	}
	if log, err := os.ReadFile(r.Log); err == nil {
		_ = os.WriteFile(r.Log, appendReport(TestOutput(log), r), 0o666) // the screen has the results too
	}
}
