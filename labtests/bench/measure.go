package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"pontoon.dev/labrun/benchreport"
)

// benchmark collects the runs of all scenarios.
type benchmark struct {
	*options
	progress io.Writer
	runs     map[string][]benchreport.Run // by row name
	document *benchreport.Document
}

// measure builds the systems and runs each scenario on each of them. The systems take turns within
// a scenario, and each repeat starts with another one.
func measure(ctx context.Context, o *options, progress io.Writer) (*benchreport.Document, error) {
	systems, scenarios, err := plan(o)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(o.work, 0o777); err != nil {
		return nil, err
	}
	if o.profiles != "" {
		if err := os.MkdirAll(o.profiles, 0o777); err != nil {
			return nil, err
		}
	}
	d := &benchreport.Document{
		Format: benchreport.Format, Started: time.Now().UTC(), Go: runtime.Version(),
		OS: runtime.GOOS + "/" + runtime.GOARCH, CPUs: runtime.NumCPU(), CPUModel: benchreport.CPUModel(), Repeats: o.repeats,
	}
	for _, s := range systems {
		impl := benchreport.Implementation{Name: s.name, About: s.about}
		if s.program, err = s.build(ctx, o.work); err != nil {
			impl.Failure = err.Error()
			fmt.Fprintf(progress, "%s: %v\n", s.name, err)
		}
		d.Implementations = append(d.Implementations, impl)
	}
	b := &benchmark{options: o, progress: progress, runs: map[string][]benchreport.Run{}, document: d}
	for repeat := range o.repeats {
		for _, sc := range scenarios {
			for turn := range systems {
				i := (turn + repeat) % len(systems)
				if ctx.Err() == nil && d.Implementations[i].Failure == "" && systems[i].supports(sc) {
					b.runScenario(ctx, sc, systems[i], benchreport.Run{Implementation: i, Repeat: repeat})
				}
			}
		}
	}
	b.addSections(scenarios)
	return d, context.Cause(ctx)
}

// plan returns the selected systems and scenarios, without the ones that would not run.
func plan(o *options) ([]*system, []scenario, error) {
	var systems []*system
	for _, name := range o.systems {
		s, err := findSystem(o.suite, name)
		if err != nil {
			return nil, nil, err
		}
		systems = append(systems, s)
	}
	var scenarios []scenario
	var names []string
	for _, sc := range allScenarios(o) {
		isPossible := !sc.delaysSyncs || runtime.GOOS == "linux"
		if !isPossible || !slices.ContainsFunc(systems, func(s *system) bool { return s.supports(sc) }) {
			continue
		}
		sc.rows = slices.DeleteFunc(sc.rows, func(r row) bool {
			names = append(names, r.name)
			return !o.only.MatchString(r.name)
		})
		if len(sc.rows) > 0 {
			scenarios = append(scenarios, sc)
		}
	}
	if len(scenarios) == 0 {
		return nil, nil, fmt.Errorf("-only %q matches no row; these systems have the rows %v", o.only, names)
	}
	return slices.DeleteFunc(systems, func(s *system) bool { return !slices.ContainsFunc(scenarios, s.supports) }), scenarios, nil
}

// runScenario measures the scenario's rows on a new cluster. After a failure the cluster's state is
// unknown, so the remaining rows fail too.
func (b *benchmark) runScenario(ctx context.Context, sc scenario, s *system, blank benchreport.Run) {
	began, others := time.Now(), watchOthers()
	c, err := startCluster(ctx, s, sc.shape, b.work)
	for _, r := range sc.rows {
		run := blank
		if err == nil {
			c.profilePrefix = b.profilePrefix(r, s, run.Repeat)
			run.Values, err = r.measure(ctx, c)
		}
		if ctx.Err() != nil {
			break
		}
		if runtime.GOOS != "linux" { // CPU time and memory are unknown, not zero
			maps.DeleteFunc(run.Values, func(_ string, value float64) bool { return value == 0 })
		}
		if err != nil {
			run.Values, run.Failure = nil, err.Error()+c.lastOutput()
		}
		b.runs[r.name] = append(b.runs[r.name], run)
		fmt.Fprintf(b.progress, "[%d/%d] %s %s after %.1f s: %s\n", run.Repeat+1, b.repeats, r.name, s.name, time.Since(began).Seconds(), run.Brief(sc.section.Figures))
	}
	c.stop()
	b.document.Others = max(b.document.Others, others())
}

// profilePrefix is the start of the names of a run's CPU profiles, or empty if it gets none.
func (b *benchmark) profilePrefix(r row, s *system, repeat int) string {
	if b.profiles == "" || !s.canProfile {
		return ""
	}
	return filepath.Join(b.profiles, fmt.Sprintf("%s-%s-%d", fileName(s.name), fileName(r.name), repeat+1))
}

func (b *benchmark) addSections(scenarios []scenario) {
	d := b.document
	for _, sc := range scenarios {
		if len(d.Sections) == 0 || d.Sections[len(d.Sections)-1].ID != sc.section.ID {
			d.Sections = append(d.Sections, sc.section)
		}
		section := &d.Sections[len(d.Sections)-1]
		for _, r := range sc.rows {
			section.Rows = append(section.Rows, benchreport.NewRow(r.name, len(d.Implementations), b.runs[r.name]))
		}
	}
}
