package testcmd

import (
	"context"

	"pontoon.dev/labrun/internal/diagnose"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/passes"
)

// What -trace may be, other than a directory.
const (
	traceAuto = "auto"
	traceOff  = "off"
)

// traced reports whether the runs are recorded. With the race detector they are
// not unless asked for: the recorder's lock would put accesses in an order that
// the Raft does not.
func (o *options) traced() bool {
	return !o.plain() && o.trace != traceOff && (!o.race || o.given["trace"])
}

// newTracer returns a tracer that records next to where the traces are kept, so that it can rename them.
func (s *session) newTracer(ctx context.Context, keeper *passes.Keeper) (*diagnose.Tracer, error) {
	o := diagnose.Options{
		Parent: s.work, Keeper: keeper, Real: s.real, Title: s.overlay.Raft.Label(),
		Passed: s.impl != overlay.Pontoon || s.cargoFeature != "", // Pontoon is known to be correct
	}
	switch {
	case s.trace != traceAuto:
		o.All, o.Keeper, o.Parent = true, &passes.Keeper{Dir: s.trace, Warn: keeper.Warn}, s.trace
	case s.out != "":
		o.Parent = s.out
	}
	return diagnose.NewTracer(ctx, o)
}

// checkTrace makes sure that -trace's directory can be used.
func (o *options) checkTrace(tree *labtree.Tree) error {
	if o.trace == traceAuto || o.trace == traceOff {
		return nil
	}
	dir, err := outside(tree, "-trace", o.trace)
	o.trace = dir
	return err
}
