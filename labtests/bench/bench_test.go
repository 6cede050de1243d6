package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func mustParse(t *testing.T, args string) *options {
	t.Helper()
	o, err := parse(append([]string{"-work", t.TempDir()}, strings.Fields(args)...))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestBadArgumentsAreRejected(t *testing.T) {
	for args, want := range map[string]string{
		"":                                   "expected service or etcd",
		"service -repeats 1":                 "after the flags",
		"kill":                               "path of an etcd program",
		"-kills 0 kill etcd":                 "at least 1",
		"-repeats 0 service":                 "at least 1",
		"-duration 0s service":               "-duration",
		"-keys 5000001 service":              "-keys",
		"-behind 0 service":                  "-behind",
		"-burst 0 service":                   "-burst",
		"-keys 5,5 service":                  "-keys",
		"-only ( service":                    "-only",
		"-systems redis,redis service":       "twice",
		"-systems dragonboat etcd":           `unknown system "dragonboat"`,
		"-systems /missing service":          `unknown system "/missing"`,
		"-systems redis -only write service": "keys1000000",
	} {
		o, err := parse(strings.Fields(args))
		if err == nil {
			_, _, err = plan(o)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", args, err, want)
		}
	}
}

func TestPlanDropsSystemsWithoutRows(t *testing.T) {
	systems, scenarios, err := plan(mustParse(t, "-only idle service"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, s := range systems {
		names = append(names, s.name)
	}
	if !slices.Equal(names, []string{"pontoon", "dragonboat"}) || len(scenarios) != 1 || len(scenarios[0].rows) != 1 {
		t.Errorf("systems %q, scenarios %+v", names, scenarios)
	}
}

func TestWorkerUsesOnlyItsGroups(t *testing.T) {
	w := worker{groups: []int{7, 999}, groupCount: 1000}
	for range 100 {
		if key := w.randomKey(); !strings.HasSuffix(key, "007") && !strings.HasSuffix(key, "999") {
			t.Fatalf("key %s belongs to another group", key)
		}
	}
}

// forgetful acknowledges writes and stores nothing.
type forgetful struct{ client }

func (forgetful) put(time.Time, string, string) error   { return nil }
func (forgetful) get(time.Time, string) (string, error) { return "", nil }

func TestLostWritesFailTheRun(t *testing.T) {
	w := worker{forgetful{}, []int{0}, 1}
	if w.checkWrite() == nil || checkKeys(forgetful{}, 10) == nil {
		t.Error("a server that loses writes passes")
	}
}

// recorder keeps the keys that it is asked to write.
type recorder struct {
	client
	keys []string
}

func (r *recorder) put(_ time.Time, key, _ string) error {
	r.keys = append(r.keys, key)
	return nil
}

func TestMemoryRowGivesEverySystemTheSameWrites(t *testing.T) {
	_, scenarios, err := plan(mustParse(t, "-only ^(write|read|memory) service"))
	if err != nil {
		t.Fatal(err)
	}
	if first := scenarios[len(scenarios)-1].rows[0].name; first != "memory" {
		t.Errorf("the cluster of the memory row first runs %s", first)
	}
	a, b := &recorder{}, &recorder{}
	if err := writeDistinctKeys(t.Context(), []*worker{{client: a}, {client: b}}, 2); err != nil {
		t.Fatal(err)
	}
	want := []string{keyName(0), keyName(1), keyName(2), keyName(3)}
	if got := append(a.keys, b.keys...); !slices.Equal(got, want) {
		t.Errorf("the writes are %q, want %q", got, want)
	}
}

func TestCrashedServerIsReported(t *testing.T) {
	s := &system{program: "sh", dial: dialMinimal, args: func(*cluster, *member) []string { return []string{"-c", "echo no disk; exit 3"} }}
	c, err := startCluster(t.Context(), s, defaultShape(1, 1), t.TempDir())
	defer c.stop()
	if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.Contains(c.lastOutput(), "no disk") {
		t.Errorf("got %v%s", err, c.lastOutput())
	}
}

func TestLinkRowsRunOnRealServers(t *testing.T) {
	o := mustParse(t, "-systems pontoon -only 16k|catchup|pipelined -behind 2 -repeats 1 -duration 50ms service")
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil || len(d.Failures()) > 0 {
		t.Fatal(err, d.Failures())
	}
	for i, key := range []string{timesSent.Key, linkUse.Key, "ops_per_s"} {
		if row := d.Sections[0].Rows[i]; row.Cells[0].Values[key] <= 0 {
			t.Errorf("%s lacks %s: %+v", row.Name, key, row.Cells[0])
		}
	}
}

func TestFollowerAndSizeRowsRunOnRealServers(t *testing.T) {
	o := mustParse(t, "-systems pontoon,pontoon-kv -only follower/write16|large1024k/write1$|set4k/1x -repeats 1 -duration 50ms service")
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil || len(d.Failures()) > 0 {
		t.Fatal(err, d.Failures())
	}
	for section, want := range []struct {
		system int
		key    string
	}{{0, relativeRate.Key}, {0, "ops_per_s"}, {1, "ops_per_s"}} {
		if row := d.Sections[section].Rows[0]; row.Cells[want.system].Values[want.key] <= 0 {
			t.Errorf("%s lacks %s: %+v", row.Name, want.key, row.Cells)
		}
	}
}

func TestSlowRowsAreSlowedOnRealServers(t *testing.T) {
	o := mustParse(t, "-systems pontoon -only apply1ms|^burst -burst 4 -repeats 1 -duration 50ms service")
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil || len(d.Failures()) > 0 {
		t.Fatal(err, d.Failures())
	}
	for section, ceiling := range []float64{1000, 24} {
		row := d.Sections[section].Rows[0]
		if rate := row.Cells[0].Values["ops_per_s"]; rate <= 0 || rate > ceiling {
			t.Errorf("%s has %v writes per second, and its ceiling is %v", row.Name, rate, ceiling)
		}
	}
}

func TestInsideRowsRunOnRealServers(t *testing.T) {
	o := mustParse(t, "-systems pontoon -only inside/mixed|rate/write1000$ -repeats 1 -duration 50ms service")
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil || len(d.Failures()) > 0 {
		t.Fatal(err, d.Failures())
	}
	for section, key := range []string{"ops_per_s", meanLatency.Key} {
		if row := d.Sections[section].Rows[0]; row.Cells[0].Values[key] <= 0 {
			t.Errorf("%s lacks %s: %+v", row.Name, key, row.Cells[0])
		}
	}
}

func TestLongLogRowRunsOnRealServers(t *testing.T) {
	o := mustParse(t, "-systems pontoon -only ^log -log-mib 2 -log-value 128 -repeats 1 service")
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil || len(d.Failures()) > 0 {
		t.Fatal(err, d.Failures())
	}
	for _, figure := range longLog.Figures {
		if cell := d.Sections[0].Rows[0].Cells[0]; cell.Values[figure.Key] <= 0 {
			t.Errorf("no %s: %+v", figure.Name, cell)
		}
	}
}

func TestRowsRunOnRealServers(t *testing.T) {
	profiles := t.TempDir()
	o := mustParse(t, "-systems pontoon,pontoon-kv -only ^(write64|failover|keys) -keys 2500 -repeats 1 -kills 1 -duration 50ms service")
	o.profiles = profiles
	d, err := measure(t.Context(), o, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if len(d.Failures()) > 0 || len(d.Sections) != 2 {
		t.Fatalf("failures %+v in %+v", d.Failures(), d.Sections)
	}
	service, keys := d.Sections[0].Rows, d.Sections[1].Rows
	for i := range d.Implementations {
		if service[0].Cells[i].Values["ops_per_s"] <= 0 || service[1].Cells[i].Values[failoverTime.Key] <= 0 {
			t.Errorf("system %d lacks results: %+v", i, service)
		}
	}
	if keys[0].Cells[0].Runs != 0 || keys[0].Cells[1].Values[restartTime.Key] <= 0 {
		t.Errorf("only pontoon-kv should have a restart time: %+v", keys)
	}
	if info, err := os.Stat(filepath.Join(profiles, "pontoon-write64-1-leader.pprof")); err != nil || info.Size() == 0 {
		t.Errorf("no CPU profile of the leader: %v", err)
	}
	if left, _ := filepath.Glob(filepath.Join(o.work, "cluster-*")); len(left) > 0 {
		t.Errorf("data was left in %q", left)
	}
}
