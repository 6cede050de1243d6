package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/trace"

	"pontoon.dev/labrun/benchreport"
)

// waitForHeartbeat makes the textbook Raft in dir send new entries with its next heartbeat, which passes the lab.
func waitForHeartbeat(t *testing.T, dir string) error {
	return edit(t, filepath.Join(dir, "raft.go"), "\trf.replicate()\n\treturn rf.lastIndex()", "\treturn rf.lastIndex()")
}

// comparesWithPontoon matches an answer that has a ratio.
var comparesWithPontoon = regexp.MustCompile(`^One client, 16 B: yours [^:]*(than|ties with) pontoon`)

// compare measures one row once, and returns the summary on one line.
func (l *lab) compare(args ...string) (summary string, d *benchreport.Document) {
	l.t.Helper()
	file := filepath.Join(l.t.TempDir(), "results.json")
	code, out, words := l.in(".", nil, append([]string{"compare", "-lab", l.dir, "-only", "^seq/3x2000x16$", "-repeats", "1", "-json", file, "-html", file + ".html"}, args...)...)
	if (code != 0) != strings.Contains(out, "FAILED") {
		l.t.Fatalf("exit code %d\n%s%s", code, out, words)
	}
	l.checkUntouched()
	d, err := benchreport.Read(file)
	if err != nil {
		l.t.Fatal(err)
	}
	return strings.Join(strings.Fields(out), " "), d
}

func TestCompareHasRatiosForASlowRaft(t *testing.T) {
	l := studentLab(t, 2023, func(src string) error { return waitForHeartbeat(t, filepath.Join(src, "raft")) })
	summary, d := l.compare("-impl", "pontoon,own,textbook", "-limit", "1s")
	if slow := d.Sections[0].Rows[0].Cells[1]; !slow.TimedOut || slow.Values["ops"] >= 2000 || slow.Prefixes == nil {
		t.Errorf("the slow Raft has %+v", slow)
	}
	// The times depend on the machine, so this looks only at the form.
	for _, want := range []string{"One client, 16 B: yours is ", "× faster ", "against yours, first ", " textbook ", " RPCs ", "results.json.html and "} {
		if !strings.Contains(summary, want) {
			t.Errorf("%q is missing in: %s", want, summary)
		}
	}
	if d.Sections[0].Rows[0].Cells[1].Values["heartbeat_ms"] <= 0 {
		t.Errorf("no heartbeat was measured: %s", summary)
	}
}

func TestCompareMovesOtherRaftsOutOfACheckoutThatFitsOnlyItsOwn(t *testing.T) {
	t.Parallel()
	for reason, change := range map[string]string{
		"does not build": "_ = rf.votedFor",
		"FAILED":         "\n}\n\nfunc init() {\n\tif _, isPontoon := interface{}(&Raft{}).(interface{ Step([]byte, *[]byte) }); isPontoon && os.Getenv(\"PROBE_MODE\") != \"\" {\n\t\tos.Exit(3)\n\t}",
	} {
		l := studentLab(t, 2023, func(src string) error {
			return edit(t, filepath.Join(src, "raft/config.go"), "\t\"log\"\n", "\t\"log\"\n\t\"os\"\n",
				"func (cfg *config) publish(", "func unusual(rf *Raft) {\n\t_ = os.Args\n\t"+change+"\n}\n\nfunc (cfg *config) publish(")
		})
		summary, _ := l.compare("-impl", "pontoon,own", "-limit", "200ms")
		if !strings.Contains(summary, "pontoon ran in the bundled lab, because it "+reason) || !comparesWithPontoon.MatchString(summary) {
			t.Error(summary)
		}
		if strings.Contains(summary, "The same for all") || !strings.Contains(summary, "distorts the ratio.") {
			t.Errorf("the report does not say that the networks differ: %s", summary)
		}
	}
}

func TestLibrariesRunInTheBundledLabForAnOldCheckout(t *testing.T) {
	t.Parallel()
	for command, year := range map[string]int{"compare": 2020, "bench": 2021} {
		l := studentLab(t, year, nil)
		code, out, words := l.in(".", nil, command, "-lab", l.dir, "-impl", "own,etcd", "-only", "^seq/3x2000x16$", "-repeats", "1", "-limit", "200ms")
		report := strings.Join(strings.Fields(out), " ")
		if code != 0 || !strings.Contains(report, "etcd ran in the bundled lab, because its adapter needs a lab of 2022") {
			t.Errorf("labrun %s: exit code %d\n%s%s", command, code, out, words)
		}
		if !strings.Contains(report, "†: on another network") || strings.Contains(report, "The same for all") {
			t.Errorf("labrun %s does not say that the networks differ:\n%s", command, out)
		}
		l.checkUntouched()
	}
}

func TestRaftOfAnotherCheckoutIsOnAnotherNetwork(t *testing.T) {
	t.Parallel()
	l, other := studentLab(t, 2023, nil), studentLab(t, 2023, nil)
	summary, d := l.compare("-impl", "own,"+other.dir, "-limit", "200ms")
	if d.Implementations[0].Lab != "" || d.Implementations[1].Lab == "" || d.Moved != nil {
		t.Errorf("got %+v, of which %v are moved", d.Implementations, d.Moved)
	}
	if !strings.Contains(summary, "†: on another network") || strings.Contains(summary, "The same for all") {
		t.Errorf("the report does not say that the networks differ: %s", summary)
	}
	other.checkUntouched()
}

func TestCompareNamesARaftThatRanInNoRow(t *testing.T) {
	t.Parallel()
	summary, _ := studentLab(t, 2020, nil).compare("-impl", "own", "-only", "/snap100$")
	if !strings.Contains(summary, "yours was not measured: none of the selected rows") {
		t.Error(summary)
	}
}

// unusualMake has the parameters in another order, needs an additional one and a file, and sends on applyCh.
const unusualMake = `type ServerID int

var json, runtime = 1, 2

func Make(me ServerID, applyCh chan Applied, name string, peers []*labrpc.ClientEnd, disk *Disk) *Raft {
	if _, err := os.Stat("settings/timeouts"); err != nil || name != fmt.Sprint("S", me) {
		panic(fmt.Sprint(name, err))
	}
	go func() {
		for i := 0; i < 100; i++ {
			fmt.Println(` + "`" + `{"level": 1, "faults": ["none"]}` + "`" + `)
			time.Sleep(50 * time.Millisecond)
		}
	}()
	applyCh <- Applied{}
	return makeRaft(peers, int(me), storage{disk}, applyCh)
}

func unused(peers []*labrpc.ClientEnd, me int, persister *Disk, applyCh chan Applied) interface{} {`

// unusualLab is a correct checkout with its own names for the lab's types, unusualMake, and a module for each package.
func unusualLab(t *testing.T) *lab {
	return studentLab(t, 2023, func(src string) error {
		raft := filepath.Join(src, "raft")
		err := errors.Join(
			edit(t, raft+"/api.go", `import "6.5840/labrpc"`, "import (\n\"fmt\"\n\"os\"\n\"time\"\n\"6.5840/labrpc\"\n)",
				"func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *Raft {", unusualMake),
			edit(t, raft+"/config.go", "\tgo applier(i, applyCh)\n", "", "\trf := Make(ends, i, persister, applyCh)\n",
				"\tgo applier(i, applyCh)\n\trf := Make(ServerID(i), applyCh, fmt.Sprint(\"S\", i), ends, persister)\n"),
			writeAll(raft, "settings/timeouts", ""), splitIntoModules(src))
		files, _ := filepath.Glob(raft + "/*.go")
		names := strings.NewReplacer("ApplyMsg", "Applied", "Persister", "Disk")
		for _, file := range files {
			err = errors.Join(err, os.WriteFile(file, []byte(names.Replace(read(t, file))), 0o666))
		}
		return err
	})
}

// splitIntoModules makes a module of package raft, and of each package that it imports.
func splitIntoModules(src string) error {
	err, raft := os.Remove(filepath.Join(src, "go.mod")), "module 6.5840/raft\n\ngo 1.22\n"
	for _, name := range []string{"labrpc", "labgob", "rafttest"} {
		err = errors.Join(err, writeAll(src, name+"/go.mod", "module 6.5840/"+name+"\n\ngo 1.22\n"))
		raft += "\nrequire 6.5840/" + name + " v0.0.0\n\nreplace 6.5840/" + name + " => ../" + name + "\n"
	}
	return errors.Join(err, writeAll(src, "raft/go.mod", raft))
}

func TestEveryCommandStartsARaftAsItsHarnessDoes(t *testing.T) {
	t.Parallel()
	l := unusualLab(t)
	traces := t.TempDir()
	if _, words := l.must("test", "2C", "-virtual", "-strict", "-trace", traces); strings.Count(words, "\n") != 1 {
		t.Errorf("labrun test warned: %s", words)
	}
	files, _ := filepath.Glob(filepath.Join(traces, "*.trace"))
	if len(files) != 1 {
		t.Fatalf("traces: %v", files)
	}
	recorded, err := trace.Read(files[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []trace.Kind{trace.Propose, trace.Receive, trace.Save} {
		if !slices.ContainsFunc(recorded.Events, func(e trace.Event) bool { return e.Kind == kind }) {
			t.Errorf("the trace has no event %v", kind)
		}
	}
	if code, out, words := l.check("-run", "first-election|each-save-of-append"); code != 0 || !strings.Contains(out, "2 of 2 scenarios passed") {
		t.Errorf("labrun check: exit code %d\n%s%s", code, out, words)
	}
	if summary, _ := l.compare("-impl", "own,pontoon", "-limit", "200ms"); !comparesWithPontoon.MatchString(summary) {
		t.Errorf("labrun compare: %s", summary)
	}
}

func TestAttachWithAModuleForEachPackage(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, func(dir string) error { return splitIntoModules(filepath.Join(dir, "src")) })
	before := contents(t, l.dir)
	out, words := l.must("attach")
	if code, output := l.shell(strings.Split(out, "\n")[1]); code != 0 || words != "" || !strings.Contains(output, "... Passed --") {
		t.Errorf("exit code %d\n%s%s", code, words, output)
	}
	l.must("detach")
	l.checkContents(before)
}

func TestCompareGivesNoVerdictOnTheTestOfAnotherLab(t *testing.T) {
	t.Parallel()
	l := studentLab(t, 2018, func(src string) error {
		return writeAll(src, "raft/agree_test.go", "package raft\n\nimport \"testing\"\n\n"+
			`func TestBasicAgree2B(*testing.T) { println("  ... Passed --   0.5  5   32    3") }`)
	})
	summary, d := l.compare("-impl", "pontoon,etcd", "-only", "^test/BasicAgree$")
	cells := d.Sections[0].Rows[0].Cells
	if !strings.Contains(summary, "other test") || cells[1].Passed != 1 || cells[1].Ratios != nil {
		t.Errorf("%s\n%+v", summary, cells)
	}
}
