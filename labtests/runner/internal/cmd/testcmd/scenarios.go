package testcmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/passes"
)

// NoScenariosEnv names the environment variable that keeps labrun test from running the scenarios of labrun check.
const NoScenariosEnv = "PONTOON_NO_SCENARIOS"

// Scenarios runs the scenarios of labrun check after tests have failed. See passes.Checker.
type Scenarios func(ctx context.Context, raft FailedRaft) passes.Checked

// FailedRaft is a Raft that has failed tests.
type FailedRaft struct {
	Tree  *labtree.Tree
	Runs  []*passes.Run // the first is the one with which the findings are shown
	Flags []string      // with which labrun check finds the same Raft
	// Compile builds the Raft with the scenarios, seeds and tracing. The session removes the result.
	Compile func(context.Context) (*Binary, error)
}

// wantsScenarios reports whether a failure in this session is followed by the scenarios.
func (s *session) wantsScenarios() bool {
	switch {
	case s.scenarios == nil, os.Getenv(NoScenariosEnv) != "":
		return false
	case !s.tree.OfRaft():
		return false // a service is tried on Pontoon's Raft instead
	case s.impl == replace.Pontoon && s.cargoFeature == "":
		return false // it passes all of them
	case len(s.tree.UnknownArguments()) > 0:
		return false // their findings could come from a wrong argument of Make
	case s.json != "":
		return false // a script waits for the document, perhaps with a time limit, and gets nothing from them
	case s.trace == traceOff, s.debug, s.verify, s.cpuProfile != "":
		return false // the user wants something other than an explanation
	}
	return true
}

// checker returns nil if the session does not run the scenarios.
func (s *session) checker(ctx context.Context) *passes.Checker {
	if !s.wantsScenarios() {
		return nil
	}
	return &passes.Checker{
		Command: CommandLine(slices.Concat([]string{os.Args[0], "check"}, s.raftFlags)),
		Run: func(failed []*passes.Run) passes.Checked {
			raft := FailedRaft{Tree: s.tree, Runs: failed, Flags: s.raftFlags, Compile: s.compileExperiment}
			return s.scenarios(ctx, raft)
		},
	}
}

// compileExperiment builds the scenarios once. The fallbacks of labrun check would cost too much time.
func (s *session) compileExperiment(ctx context.Context) (*Binary, error) {
	o := *s.options
	o.real, o.race, o.verbose = false, false, false
	other := &session{options: &o, work: filepath.Join(s.work, "scenarios"), library: s.library}
	other.announced = true
	other.repeating = true
	if err := os.Mkdir(other.work, 0o777); err != nil {
		return nil, err
	}
	if err := other.begin(ctx, filepath.Dir(s.base.Shim), s.tree); err != nil {
		return nil, err
	}
	other.oneProcess = s.tree.Processes()
	b := &Binary{Label: s.base.Raft.Label(), Src: s.tree.Src, Seeded: true, Traced: true}
	if err := other.loadScenarios(ctx, b, s.tree.Year); err != nil {
		return nil, err
	}
	sameRuntime := s.seeds != nil && !s.race
	if !sameRuntime && other.isRuntimeStale(ctx) {
		return nil, errors.New("its first build takes up to a minute")
	}
	var err error
	b.Program, err = other.compile(ctx)
	b.Package, b.GoRoot = other.pkg, other.goRoot
	return b, err
}
