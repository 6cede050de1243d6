package testcmd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/internal/diagnose"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/passes"
)

// What -trace may be, other than a directory.
const (
	traceAuto = "auto"
	traceOff  = "off"
)

// defineFields defines the flag -fields.
func (o *options) defineFields(flags *flag.FlagSet) {
	flags.StringVar(&o.fields, "fields", "", "your Raft's names for RPCs and fields that labrun does not recognise, such as PrevLogIndex=Before,Success=Status:0,RequestVote=Elect")
}

// traced reports whether the runs are recorded. With the race detector they are
// not unless asked for: the recorder's lock would put accesses in an order that
// the Raft does not. The same goes for Delve, which would stop in the wrappers
// that tracing puts around Raft's methods.
func (o *options) traced() bool {
	return !o.plain() && o.trace != traceOff && (!o.race && !o.debug && o.cpuProfile == "" || o.given["trace"] || o.verify || o.strict)
}

// newTracer returns a tracer that records next to where the traces are kept, so that it can rename them.
func (s *session) newTracer(ctx context.Context, keeper *passes.Keeper, once once) (*diagnose.Tracer, error) {
	if err := s.checkFieldNames(); err != nil {
		return nil, err
	}
	o := diagnose.Options{
		Parent: s.work, Keeper: keeper, Real: s.real, Title: s.overlay.Raft.Label(), Fields: s.fields,
		Passed: s.impl != replace.Pontoon || s.cargoFeature != "" || s.strict, // Pontoon is known to be correct
	}
	switch single := s.seed != 0 && s.count*len(s.sel.Names) == 1; {
	case s.seeds == nil || s.race || s.debug || !s.overlay.HasLines:
	case single || s.failed || s.trace != traceAuto:
		o.Lines = diagnose.Always
	default:
		o.Lines = diagnose.InReplay
	}
	if o.Lines != diagnose.Never && !s.verify && s.cpuProfile == "" {
		o.Experiments = &diagnose.Experiments{Once: once, Reference: s.reference(ctx), GoRoot: s.goRoot}
	}
	switch {
	case s.trace != traceAuto:
		o.All, o.Keeper, o.Parent = true, &passes.Keeper{Dir: s.trace, Warn: keeper.Warn}, s.trace
	case s.out != "":
		o.Parent = s.out
	}
	return diagnose.NewTracer(ctx, o)
}

// checkFieldNames rejects a name in -fields that does not occur in the Raft.
func (s *session) checkFieldNames() error {
	if s.plugin != nil {
		return nil // its source is not Go
	}
	mapped, _ := trace.ParseFieldMap(s.fields) // checkTrace has validated it
	var names []string
	for method := range mapped.Methods {
		names = append(names, method)
	}
	for _, field := range mapped.Fields {
		names = append(names, strings.Split(field.Path, ".")...)
	}
	for _, name := range names {
		if !s.overlay.RaftMentions(name) {
			return fmt.Errorf("package raft has no field or method %s, which -fields names", name)
		}
	}
	return nil
}

// checkTrace validates -fields and makes sure that -trace's directory can be used.
func (o *options) checkTrace(tree *labtree.Tree) error {
	if _, err := trace.ParseFieldMap(o.fields); err != nil {
		return fmt.Errorf("-fields: %w", err)
	}
	if o.fields != "" && !o.traced() {
		return errors.New("-fields has no effect because this run records no trace: add -trace auto")
	}
	if o.trace == traceAuto || o.trace == traceOff {
		return nil
	}
	dir, err := outside(tree, "-trace", o.trace)
	o.trace = dir
	return err
}
