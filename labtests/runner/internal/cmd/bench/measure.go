package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/virtual"
)

const (
	probeTest = "TestPontoonProbe"

	// spare is what a process may take beyond a row's limit, for the first election,
	// the warm-up and the comparison at the end.
	spare = 60 * time.Second
	// testLimit is what one lab test may take; they give up after 120 s themselves.
	testLimit = 180 * time.Second
)

// process runs the process that measures a row of an implementation.
func (b *builder) process(ctx context.Context, impl *implementation, r row, limit time.Duration) benchreport.Run {
	env, dir := r.env(limit), ""
	if r.mode == "traced" {
		var err error
		if dir, err = os.MkdirTemp(b.work, "trace-"); err != nil {
			return benchreport.Run{Failure: err.Error()}
		}
		defer os.RemoveAll(dir)
		env = append(env, trace.DirEnv+"="+dir)
	}
	resultFile := filepath.Join(b.work, "result.json")
	defer os.Remove(resultFile)
	env = append(env, "PROBE_RESULT="+resultFile)
	args, wall := impl.args(r, limit)
	ctx, cancel := context.WithTimeout(ctx, wall)
	defer cancel()
	cmd := gotool.Command(ctx, cmp.Or(impl.dirs[r.program()], b.work), gotool.Environ(env...), impl.programs[r.program()], args...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	began := time.Now()
	err := gotool.Run(ctx, cmd)
	if r.mode == "test" && err == nil {
		run := testRun(out.Bytes(), time.Since(began), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
		if impl.tree.Processes() {
			delete(run.Values, "cpu_s") // the servers are other processes
		}
		return run
	}
	result := out.Bytes()
	if r.mode != "direct" {
		result, _ = os.ReadFile(resultFile) // a probe that has failed may have written none
	}
	run, found := parse(result)
	switch {
	case err != nil && !found:
		run.Failure = b.reason(ctx, out.Bytes(), err)
	case !found:
		run.Failure = "the process printed no result: " + gotool.LastLines(out.String(), 5, " | ")
	case err == nil && dir != "":
		if t, err := trace.Read(dir); err != nil || len(t.Events) == 0 {
			run.Failure = fmt.Sprintf("nothing was recorded (%v)", err)
		}
	}
	return run
}

// args are the arguments of a row's process, and how long it may take.
func (impl *implementation) args(r row, limit time.Duration) ([]string, time.Duration) {
	name, wall := probeTest, limit+spare
	switch r.mode {
	case "direct": // the flags are the same in every checkout
		return []string{"-impl", impl.raft, "-outstanding", fmt.Sprint(r.clients), "-ops", fmt.Sprint(r.commands), "-size", fmt.Sprint(r.size), "-limit", limit.String()}, wall + spare
	case "test":
		name, wall = impl.tests[r.test], testLimit
	}
	return []string{"-test.run", "^" + name + "$", "-test.timeout", "0"}, wall
}

// parse finds the line of JSON in what the probe or the bench without the lab has
// written. Its numbers are figures; faults are why they do not count.
func parse(output []byte) (run benchreport.Run, found bool) {
	for line := range bytes.Lines(output) {
		var fields map[string]any
		if json.Unmarshal(line, &fields) != nil || fields == nil {
			continue
		}
		run.Values = map[string]float64{}
		for key, field := range fields {
			switch field := field.(type) {
			case float64:
				run.Values[key] = field
			case bool:
				run.TimedOut = field
			case []any:
				for _, fault := range field {
					run.Failure = strings.TrimPrefix(fmt.Sprintf("%s; %v", run.Failure, fault), "; ")
				}
			}
		}
		var parts struct{ Prefixes map[int]map[string]float64 }
		if json.Unmarshal(line, &parts) == nil {
			run.Prefixes = parts.Prefixes
		}
		found = true
	}
	return run, found
}

// testRun is what a test of the lab that passed has printed of itself. Not every
// year's tests tell everything.
func testRun(output []byte, took, cpu time.Duration) benchreport.Run {
	values := map[string]float64{"seconds": took.Seconds(), "cpu_s": cpu.Seconds()}
	if f := passes.ParseFigures(output); f != nil {
		values["seconds"], values["rpcs"] = f.Seconds, float64(f.RPCs)
		if f.Bytes >= 0 {
			values["bytes"] = float64(f.Bytes)
		}
	}
	return benchreport.Run{Values: values}
}

// reason says in a line why a process failed, which ended with err.
func (b *builder) reason(ctx context.Context, output []byte, err error) string {
	end := virtual.Outcome{
		Verdict: virtual.Fail, Output: output, Late: errors.Is(ctx.Err(), context.DeadlineExceeded),
		Ended:  !bytes.Contains(output, []byte("panic: ")) && !bytes.Contains(output, []byte("fatal error: ")),
		Reason: fmt.Sprintf("%v: %s", err, gotool.LastLines(string(output), 5, " | ")),
	}
	return failure.Fold(&end, b.goRoot).Text
}
