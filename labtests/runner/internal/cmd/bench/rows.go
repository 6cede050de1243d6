package bench

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/labtree"
)

// row is one thing that is measured of every implementation.
type row struct {
	mode     string // seq, conc, pipe, outstanding, idle, traced, kv, direct or test
	test     string // in mode test: the lab's test, as testName
	part     string // of that test: A, B, C or D
	servers  int
	commands int
	size     int // bytes of a command
	clients  int // in modes outstanding and direct the commands on their way
	snapshot int // commands between two snapshots; in mode kv bytes of Raft state at which one is taken; 0: none
}

// name is how -only, the tables and documents call the row.
func (r row) name() string {
	name := fmt.Sprintf("%s/%d", r.mode, r.servers)
	switch r.mode {
	case "test":
		return "test/" + r.test
	case "idle":
	case "kv":
		name += fmt.Sprintf("x%d", r.commands)
	case "conc", "outstanding", "direct":
		name = fmt.Sprintf("%s%d/%dx%dx%d", r.mode, r.clients, r.servers, r.commands, r.size)
	default:
		name += fmt.Sprintf("x%dx%d", r.commands, r.size)
	}
	switch {
	case r.snapshot > 0 && r.mode == "kv":
		name += fmt.Sprintf("/state%d", r.snapshot)
	case r.snapshot > 0:
		name += fmt.Sprintf("/snap%d", r.snapshot)
	}
	return name
}

// title describes the row in a few words, for the short report. It is empty if only its name tells it from other rows.
func (r row) title() string {
	size := strings.Replace(humanize.IBytes(uint64(r.size)), ".0", "", 1)
	switch {
	case r.servers != 3, r.snapshot > 0:
		return ""
	case r.mode == "seq":
		return "One client, " + size
	case r.mode == "outstanding":
		return fmt.Sprintf("%d in flight, %s", r.clients, size)
	default:
		return ""
	}
}

// explainNames explains the first row of each mode, and the first with snapshots.
func explainNames(rows []row) []string {
	var terms []string
	explained := map[string]bool{}
	for _, r := range rows {
		if load := r.load(); load != "" && !explained[r.mode] {
			explained[r.mode] = true
			terms = append(terms,
				fmt.Sprintf("%s: %d servers, %d commands of %d B. %s.", r.name(), r.servers, r.commands, r.size, load))
		}
	}
	switch i := slices.IndexFunc(rows, func(r row) bool { return r.snapshot > 0 }); {
	case i < 0:
		return terms
	case rows[i].mode == "kv":
		return append(terms, fmt.Sprintf("state%d: snapshots are taken at %[1]d B of Raft state.", rows[i].snapshot))
	default:
		return append(terms, fmt.Sprintf("snap%d: the service takes a snapshot every %[1]d commands.", rows[i].snapshot))
	}
}

// load says how a row's commands are started. It is empty if the row's section says so.
func (r row) load() string {
	switch r.mode {
	case "seq":
		return "One client waits until the leader has applied each command"
	case "conc", "direct":
		return fmt.Sprintf("Each client (%d here) waits until the leader has applied its command", r.clients)
	case "outstanding":
		return fmt.Sprintf("One client keeps %d in flight", r.clients)
	case "pipe":
		return "One client starts them back to back, and waits until all servers have applied the last"
	default:
		return ""
	}
}

const idleFor = 10 * time.Second // in mode idle

// program is what the row is measured with.
func (r row) program() program {
	switch r.mode {
	case "kv":
		return kvProgram
	case "direct":
		return directProgram
	}
	return labProgram
}

// env is how the probe learns what to do.
func (r row) env(limit time.Duration) []string {
	if r.mode == "idle" {
		limit = min(limit, idleFor)
	}
	return []string{
		"PROBE_MODE=" + r.mode,
		fmt.Sprintf("PROBE_SERVERS=%d", r.servers),
		fmt.Sprintf("PROBE_COMMANDS=%d", r.commands),
		fmt.Sprintf("PROBE_SIZE=%d", r.size),
		fmt.Sprintf("PROBE_CLIENTS=%d", r.clients),
		fmt.Sprintf("PROBE_SNAPSHOT=%d", r.snapshot),
		fmt.Sprintf("PROBE_LIMIT_MS=%d", limit.Milliseconds()),
	}
}

// section is rows that have the same figures.
type section struct {
	benchreport.Section
	rows []row
}

var (
	throughput = benchreport.Throughput
	median     = benchreport.MedianLatency
	slowest    = benchreport.TailLatency
	cpu        = benchreport.CPU
	rpcs       = benchreport.RPCs
	memory     = benchreport.PeakMemory
)

// sections are everything that can be measured but the lab's tests.
var sections = []section{
	{benchreport.Section{
		ID: "lab", Title: "Behind the lab interface",
		Terms: []string{
			"The same for all: one process, a reliable labrpc, and the Persister, which copies the whole state with every save. CPU and RPCs are of all servers together, memory is the process's.",
		},
		Figures: []benchreport.Figure{throughput, median, slowest, cpu, rpcs, memory},
	}, []row{
		{mode: "seq", servers: 3, commands: 2000, size: 16},
		{mode: "seq", servers: 5, commands: 2000, size: 16},
		{mode: "seq", servers: 3, commands: 2000, size: 1024},
		{mode: "seq", servers: 3, commands: 2000, size: 1024, snapshot: 100},
		{mode: "seq", servers: 3, commands: 2000, size: 1024, snapshot: 500},
		{mode: "conc", servers: 3, commands: 5000, size: 16, clients: 50},
		{mode: "outstanding", servers: 3, commands: 20000, size: 16, clients: 64},
		{mode: "outstanding", servers: 3, commands: 20000, size: 16, clients: 256},
		{mode: "outstanding", servers: 3, commands: 20000, size: 16, clients: 1024},
	}},
	{benchreport.Section{
		ID: "pipe", Title: "Back to back, behind the lab interface",
		Figures: []benchreport.Figure{throughput, cpu, rpcs, memory},
	}, []row{
		{mode: "pipe", servers: 3, commands: 2000, size: 16},
		{mode: "pipe", servers: 3, commands: 20000, size: 16},
		{mode: "pipe", servers: 3, commands: 20000, size: 16, snapshot: 500},
		{mode: "pipe", servers: 3, commands: 2000, size: 1024},
	}},
	{benchreport.Section{
		ID: "idle", Title: "A leader without commands, behind the lab interface",
		Terms: []string{"All servers together; threads and goroutines are what each of them adds to the process."},
		Figures: []benchreport.Figure{
			{Key: "cpu_ms_per_10s", Name: "CPU", Unit: "ms/10 s"}, {Key: "rpcs_per_10s", Name: "RPCs", Unit: "per 10 s"},
			{Key: "threads", Name: "threads", Unit: "per server"}, {Key: "goroutines", Name: "goroutines", Unit: "per server"},
		},
	}, []row{{mode: "idle", servers: 3, size: 16}}},
	{benchreport.Section{
		ID: "direct", Title: "Without the lab, on each Raft's own transport in memory",
		Terms: []string{
			"Not the same for all: Pontoon encodes its messages and keeps its log twice, as entries and as the bytes that it would have on disk; etcd and hashicorp pass pointers and keep their logs as they are.",
		},
		Figures: []benchreport.Figure{throughput, median, slowest, cpu, memory},
	}, []row{
		{mode: "direct", servers: 3, commands: 10000, size: 16, clients: 1},
		{mode: "direct", servers: 3, commands: 100000, size: 16, clients: 64},
		{mode: "direct", servers: 3, commands: 100000, size: 16, clients: 256},
		{mode: "direct", servers: 3, commands: 100000, size: 16, clients: 1024},
		{mode: "direct", servers: 3, commands: longRun, size: 16, clients: 1024},
	}},
	{benchreport.Section{
		ID: "kv", Title: "The key/value service",
		Terms: []string{
			"One client appends 1,000 times to one key, as the lab's test of speed does.",
			"Pontoon runs its own service, and the others run a student-style one.",
		},
		Figures: []benchreport.Figure{throughput, median, slowest, cpu, rpcs, memory},
	}, []row{
		{mode: "kv", servers: 3, commands: 1000},
		{mode: "kv", servers: 3, commands: 1000, snapshot: 1000},
	}},
	{benchreport.Section{
		ID: "traced", Title: "The cost of recording a trace",
		Terms: []string{
			"Two clusters in one process, of which one records, take turns every 250 commands. A ratio is the recording cluster's value divided by the other's, as the median over consecutive turns.",
		},
		Figures: []benchreport.Figure{median, {Key: "p50_ratio", Name: "latency when recording", Unit: "×"}, cpu, {Key: "cpu_ratio", Name: "CPU when recording", Unit: "×"}},
	}, []row{{mode: "traced", servers: 3, commands: 50000, size: 16, snapshot: 500}}},
}

// testSection returns the tests of a tree, but for those that are Pontoon's own.
func testSection(tree *labtree.Tree) section {
	s := section{
		ID: "tests", Title: "The lab's tests",
		Terms: []string{
			"Each test in a process of its own, in real time; seconds, RPCs and bytes as the test itself counts them, CPU of its whole process.",
			"Seconds are mostly the tests' own waiting, and what an election takes with the Raft's timeouts.",
		},
		Figures: []benchreport.Figure{
			{Key: "seconds", Name: "time", Unit: "s"}, benchreport.TestRPCs,
			benchreport.TestBytes, {Key: "cpu_s", Name: "CPU", Unit: "s", Log: true},
		}}
	for _, test := range tree.Tests {
		if name := testName(test); name != "" && !strings.HasPrefix(name, "Hard") {
			s.rows = append(s.rows, row{mode: "test", test: name, part: test.Part[1:]})
		}
	}
	return s
}

// testName is what a test is called in every year: TestBasicAgree2B and
// TestBasicAgree3B are BasicAgree. It is empty if the test is not the lab's.
func testName(test labtree.Test) string {
	if test.Part == "" {
		return ""
	}
	return strings.TrimSuffix(strings.TrimPrefix(test.Name, "Test"), test.Part)
}

// longRun is a number of commands that takes Pontoon seconds, and more than a gigabyte of memory.
const longRun = 2_000_000

// byDefault tells whether a row is measured when -only is not given. The tests of
// parts C and D take minutes, and what recording costs is no comparison.
func (r row) byDefault(quick bool) bool {
	switch {
	case r.mode == "test" && quick:
		return slices.Contains([]string{"InitialElection", "BasicAgree", "ConcurrentStarts"}, r.test)
	case r.mode == "test":
		return r.part == "A" || r.part == "B"
	}
	return r.mode != "traced" && r.commands < longRun
}

// choose keeps the rows whose names match a pattern, or without one those of
// byDefault.
func choose(all []section, pattern string, quick bool) ([]section, error) {
	match, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("-only %q is not a valid regular expression: %v", pattern, err)
	}
	var kept []section
	for _, s := range all {
		var rows []row
		for _, r := range s.rows {
			if match.MatchString(r.name()) && (pattern != "" || r.byDefault(quick)) {
				rows = append(rows, r)
			}
		}
		if s.rows = rows; len(rows) > 0 {
			s.Terms = append(explainNames(rows), s.Terms...)
			kept = append(kept, s)
		}
	}
	if len(kept) == 0 {
		return nil, fmt.Errorf("-only %q matches no row; they are named like seq/3x2000x16, pipe/3x20000x16/snap500, direct64/3x100000x16, kv/3x1000 and test/BasicAgree", pattern)
	}
	return kept, nil
}
