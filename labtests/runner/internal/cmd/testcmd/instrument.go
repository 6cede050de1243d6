package testcmd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gopatch"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/oneprocess"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/virtual"
)

// instruments are what labrun adds to the checkout's code for a run.
type instruments struct {
	trace   bool
	virtual bool
	entry   bool // the entry point of virtual time, or the load probe in real time
	seeds   bool // the runtime patch; it needs virtual
}

// fallbacks lists the smaller sets of instruments to try, the most useful first.
func (i instruments) fallbacks() []instruments {
	var all []instruments
	for _, other := range []instruments{
		{i.trace, i.virtual, true, false}, {false, i.virtual, true, i.seeds}, {false, i.virtual, true, false},
		{trace: i.trace, entry: true}, {entry: true}, {},
	} {
		if other != i && !slices.Contains(all, other) {
			all = append(all, other)
		}
	}
	return all
}

// missing names the features of wanted that i lacks, with a verb.
func (i instruments) missing(wanted instruments) string {
	switch trace, clock := wanted.trace && !i.trace, wanted.virtual && !i.virtual; {
	case trace && clock:
		return "tracing and virtual time are"
	case trace && wanted.seeds && !i.seeds:
		return "tracing and seeds are"
	case trace:
		return "tracing is"
	case clock:
		return "virtual time is"
	case wanted.seeds && !i.seeds:
		return "seeds are"
	}
	return "load detection is"
}

// compileInstrumented compiles the tests with as much instrumentation as the checkout
// allows, and says in one line what it switched off.
func (s *session) compileInstrumented(ctx context.Context) (*virtual.Program, error) {
	if s.attached && s.traced() {
		s.trace = traceOff
		fmt.Fprintln(os.Stderr, "labrun: tracing is off, because Pontoon is attached to the checkout.")
	}
	wanted := instruments{trace: s.traced(), virtual: !s.real, entry: true, seeds: !s.real && !s.noSeeds}
	if _, err := gopatch.Seeds(gotool.Root(s.goPath)); err != nil && wanted.seeds {
		if s.needsSeeds() != "" {
			return nil, fmt.Errorf("%s: %w; use Go 1.27", s.needsSeeds(), err)
		}
		wanted.seeds = false
		fmt.Fprintf(os.Stderr, "labrun: seeds are off, because %v\n", err)
	}
	if !wanted.seeds {
		s.seeds = nil
	}
	program, cause := s.compileWith(ctx, wanted)
	if cause == nil || ctx.Err() != nil {
		return program, cause
	}
	// If the tests do not compile without instrumentation either, the error is the user's.
	if _, err := s.compileWith(ctx, instruments{}); err != nil {
		return nil, err
	}
	why := "labrun's instrumentation does not build with this checkout (the fault is labrun's, not yours): " + gotool.FirstError(cause.Error())
	var err error
	for _, fewer := range wanted.fallbacks() {
		if s.oneProcess && !fewer.virtual {
			return nil, oneprocess.Misfit("the harness does not build in one process: " + gotool.FirstError(cause.Error()))
		}
		if s.needsSeeds() != "" && !fewer.seeds {
			err = fmt.Errorf("%s: %s", s.needsSeeds(), why)
			continue
		}
		if s.virtual && !fewer.virtual {
			return nil, fmt.Errorf("-virtual: %s; run with -real", why)
		}
		if program, err = s.compileWith(ctx, fewer); err == nil {
			fmt.Fprintf(os.Stderr, "labrun: %s off, because %s\n", fewer.missing(wanted), why)
			if !fewer.seeds {
				s.seeds = nil
			}
			break
		}
	}
	return program, err
}

// compileWith compiles the tests with a set of instruments, and configures the session for it.
func (s *session) compileWith(ctx context.Context, i instruments) (*virtual.Program, error) {
	options := s.base
	options.Trace = i.trace
	planned, err := overlay.New(s.tree, options)
	if err != nil {
		return nil, err
	}
	s.overlay, s.real, s.goRoot = planned, !i.virtual, ""
	s.instruments = i
	if i.entry {
		if err := s.addFiles(i.seeds); err != nil {
			return nil, err
		}
	}
	if s.oneProcess && i.virtual {
		if err := s.overlay.JoinProcesses(); err != nil {
			return nil, err
		}
	}
	if err := s.load(ctx); err != nil {
		return nil, err
	}
	program, err := s.compile(ctx)
	if err == nil && len(planned.Untraced) > 0 && !s.repeating {
		fmt.Fprintf(os.Stderr, "labrun: %s.\n", strings.Join(planned.Untraced, "; "))
	}
	return program, err
}
