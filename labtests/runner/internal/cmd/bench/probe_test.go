package bench

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/gotool"
	textbookraft "pontoon.dev/labrun/internal/textbook"
)

// builds skips, under -short, a test that compiles lab trees.
func builds(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it compiles lab trees: make test-release runs it")
	}
}

// inLab returns a builder for the lab tree at dir, or for the one that comes along.
func inLab(t *testing.T, dir string) *builder {
	t.Helper()
	builds(t)
	work, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	here, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	b, err := newBuilder(here, dir, work)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// compiled is an implementation with one of its programs.
func (b *builder) compiled(t *testing.T, name string, p program) *implementation {
	t.Helper()
	impl, err := b.find(name)
	if err == nil {
		err = b.build(t.Context(), impl, p)
	}
	if err != nil || impl.Failure != "" {
		t.Fatal(err, impl)
	}
	return impl
}

// write writes files below dir.
func write(t *testing.T, dir string, texts map[string]string) {
	t.Helper()
	for name, text := range texts {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
}

// textbookWith is a directory with the textbook Raft, in which old is new.
func textbookWith(t *testing.T, dir, old, new string) string {
	t.Helper()
	if err := os.MkdirAll(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if err := writeFiles(textbookraft.Files(), dir, "", embeddedTree(t)); err != nil {
		t.Fatal(err)
	}
	change(t, filepath.Join(dir, "raft.go"), old, new)
	return dir
}

func change(t *testing.T, file, old, new string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil || !bytes.Contains(text, []byte(old)) {
		t.Fatalf("%s does not have %q any more: %v", file, old, err)
	}
	write(t, filepath.Dir(file), map[string]string{filepath.Base(file): strings.Replace(string(text), old, new, 1)})
}

// figures fails the test unless a row has all of them, above zero.
func (b *builder) figures(t *testing.T, impl *implementation, r row, keys ...string) benchreport.Run {
	t.Helper()
	run := b.process(t.Context(), impl, r, 30*time.Second)
	if run.Failure != "" || run.TimedOut || r.commands > 0 && r.mode != "traced" && run.Values["ops"] != float64(r.commands) {
		t.Fatalf("%s: %+v", r.name(), run)
	}
	for _, key := range keys {
		if run.Values[key] <= 0 {
			t.Errorf("%s: %s is %v", r.name(), key, run.Values[key])
		}
	}
	return run
}

// The probe runs in trees of both shapes, and notices what it must.
func TestProbe(t *testing.T) {
	selfTest, err := os.ReadFile("testdata/selftest_test.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, year := range []int{2023, 2025} {
		lab := t.TempDir()
		if err := fixture.Write(root, year, lab); err != nil {
			t.Fatal(err)
		}
		b := inLab(t, lab)
		write(t, b.tree.Raft, map[string]string{"pontoon_selftest_test.go": string(selfTest)})
		impl := b.compiled(t, textbook, labProgram)
		out, err := b.run(t.Context(), b.work, gotool.Environ(), impl.programs[labProgram], "-test.run", "^TestProbeSelf", "-test.v")
		if err != nil || !strings.Contains(out, "PASS: TestProbeSelfAgreement") {
			t.Errorf("%d: the probe's self-tests: %v\n%s", year, err, out)
		}
		load := []string{"ops_per_s", "cpu_us_per_op", "rpcs_per_op", "max_rss_mb"}
		waits := append([]string{"p50_ms", "p99_ms"}, load...)
		b.figures(t, impl, row{mode: "seq", servers: 3, commands: 50, size: 16}, waits...)
		b.figures(t, impl, row{mode: "conc", servers: 3, commands: 200, size: 1024, clients: 5, snapshot: 20}, waits...)
		b.figures(t, impl, row{mode: "outstanding", servers: 3, commands: 300, size: 16, clients: 32}, waits...)
		b.figures(t, impl, row{mode: "pipe", servers: 5, commands: 300, size: 16, snapshot: 50}, load...)
		b.figures(t, impl, row{mode: "idle", servers: 3, size: 16}, "cpu_ms_per_10s", "rpcs_per_10s", "goroutines")
		if run := b.process(t.Context(), impl, row{mode: "traced", servers: 3, commands: 250, size: 16}, time.Minute); !strings.Contains(run.Failure, "nothing was recorded") {
			t.Errorf("a Raft that records nothing has a row about what recording costs: %+v", run)
		}
	}
}

// A Raft that breaks its promises gets no figures.
func TestProbeRefusesBadRafts(t *testing.T) {
	const send = "case rf.applyCh <- m:"
	for name, c := range map[string]struct{ before, want string }{
		"differs": {"if rf.me == 2 && m.CommandIndex == 10 {\n m.Command = \"00000001 is not it\"\n}\n", "applied another command"},
		"skips":   {"if m.CommandIndex >= 10 {\n m.CommandIndex++\n}\n", "where 10 was next"},
	} {
		t.Run(name, func(t *testing.T) {
			b := inLab(t, "")
			dir := textbookWith(t, filepath.Join(b.work, name), "", "")
			change(t, filepath.Join(dir, "raft.go"), send, "case rf.applyCh <- func() ApplyMsg {\n"+c.before+"return m\n}():")
			impl := b.compiled(t, dir, labProgram)
			if run := b.process(t.Context(), impl, row{mode: "pipe", servers: 3, commands: 20, size: 16}, 10*time.Second); !strings.Contains(run.Failure, c.want) {
				t.Errorf("got %+v, want a failure with %q", run, c.want)
			}
		})
	}
}

// The student's service on the textbook Raft gets figures. One that loses what it
// said it had done gets none.
func TestServiceProbe(t *testing.T) {
	b := inLab(t, "")
	impl := b.compiled(t, textbook, kvProgram)
	for _, state := range []int{0, 1000} {
		run := b.figures(t, impl, row{mode: "kv", servers: 3, commands: 60, snapshot: state}, "ops_per_s", "p50_ms", "p99_ms", "cpu_us_per_op", "rpcs_per_op")
		if size := run.Values["state_bytes"]; size <= 0 || size < 1200 != (state > 0) {
			t.Errorf("snapshots at %d bytes: the Raft state has %v at the end", state, size)
		}
	}

	lab := t.TempDir()
	if err := fixture.WriteStudentKV(root, lab); err != nil {
		t.Fatal(err)
	}
	textbookWith(t, filepath.Join(lab, "src", "raft"), "", "")
	const appends = "kv.data[request.Key] += request.Value"
	change(t, filepath.Join(lab, "src", "kvraft", "server.go"), appends, "if request.Seq != 7 {\n"+appends+"\n}")
	impl = b.compiled(t, lab, kvProgram)
	if run := b.process(t.Context(), impl, row{mode: "kv", servers: 3, commands: 20}, 10*time.Second); !strings.Contains(run.Failure, "that were appended") {
		t.Errorf("got %+v", run)
	}
}

func TestFindSaysWhatIsWrong(t *testing.T) {
	b := inLab(t, "")
	if _, err := b.find("/no/such/directory"); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("got %v", err)
	}
	impl, err := b.find(t.TempDir())
	if err == nil {
		err = b.build(t.Context(), impl, labProgram)
	}
	if err == nil || !strings.Contains(err.Error(), "has a func Make") {
		t.Errorf("an empty directory: %v", err)
	}
}

// What does not compile in a lab tree is named by its place in that tree.
func TestBrokenLabTree(t *testing.T) {
	lab, err := filepath.EvalSymlinks(t.TempDir())
	if err == nil {
		err = fixture.Write(root, 2023, lab)
	}
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(lab, "src", "raft", "broken.go")
	write(t, filepath.Dir(file), map[string]string{"broken.go": "package raft\n\nvar x = missing\n"})
	b := inLab(t, lab)
	impl, err := b.find(own)
	if err == nil {
		err = b.build(t.Context(), impl, labProgram)
	}
	if err != nil || !strings.HasPrefix(impl.Failure, file+":3:") {
		t.Errorf("%v, %q, want a failure at %s:3", err, impl.Failure, file)
	}
}

// A Raft of one's own that does not compile, or ends its process in the middle,
// is named, and takes nothing from the others.
func TestCommandKeepsTheRest(t *testing.T) {
	builds(t)
	dir := t.TempDir()
	const start = "func (rf *Raft) Start(command interface{}) (int, int, bool) {\n"
	impls := []string{
		textbook,
		textbookWith(t, filepath.Join(dir, "panics"), start, start+"\tif command == 300 {\n\t\tpanic(\"no more\")\n\t}\n"),
		textbookWith(t, filepath.Join(dir, "untyped"), start, start+"\tmissing()\n"),
		textbookWith(t, filepath.Join(dir, "unparsed"), start, start+"\t)\n"),
	}
	file := filepath.Join(dir, "found.json")
	err := Command(t.Context(), []string{"-root", root, "-impl", strings.Join(impls, ","), "-quick", "-only", "^(test/BasicAgree|seq/3x2000x16)$", "-json", file})
	if err != nil {
		t.Fatal(err)
	}
	d, err := benchreport.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, f := range d.Failures() {
		text += f.Implementation + ", " + f.What + ": " + f.Why + "\n"
	}
	for _, want := range []string{
		"untyped, not built: " + impls[2] + "/raft.go:", "undefined: missing",
		"unparsed, not built: " + impls[3] + "/raft.go:",
		"panics, test/BasicAgree, 1 of 1 runs: panic: no more at panics/raft.go:",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			if c := r.Cells; c[0].Runs != 1 || c[0].Passed != 1 || c[2].Runs+c[3].Runs > 0 {
				t.Errorf("%s: %+v", r.Name, c)
			}
		}
	}
}

// With the Rust library: Pontoon beside another checkout, which is built from its own
// sources, in a row of each program. Then the document is shown again.
func TestCommandAgainstACheckout(t *testing.T) {
	builds(t)
	file, page := filepath.Join(t.TempDir(), "bench.json"), filepath.Join(t.TempDir(), "page.html")
	other := filepath.Join(t.TempDir(), "before")
	here, err := filepath.Abs(root)
	if err == nil {
		err = os.Symlink(here, other)
	}
	if err != nil {
		t.Fatal(err)
	}
	rows := []string{"pipe/3x2000x16", "direct64/3x100000x16", "kv/3x1000", "traced/3x50000x16/snap500"}
	if err := Command(t.Context(), []string{"-root", root, "-impl", "pontoon," + other, "-quick", "-limit", "30s", "-only", "^(" + strings.Join(rows, "|") + ")$", "-json", file}); err != nil {
		t.Fatal(err)
	}
	d, err := benchreport.Read(file)
	if err != nil || len(d.Sections) != len(rows) {
		t.Fatalf("%v: %+v", err, d)
	}
	for i, s := range d.Sections {
		if r := s.Rows[0]; r.Name != rows[i] || r.Cells[0].Passed != 1 || r.Cells[1].Passed != 1 || r.Cells[1].Ratios[s.Figures[0].Key] <= 0 {
			t.Errorf("%s: %+v", r.Name, r.Cells)
		}
	}
	if err := Command(t.Context(), []string{"-from", file, "-html", page}); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(page); err != nil || !bytes.Contains(text, []byte("<canvas")) {
		t.Errorf("%v: no page in %d bytes", err, len(text))
	}
	if err := Command(t.Context(), []string{"-from", page}); err == nil || !strings.Contains(err.Error(), "not a result file") {
		t.Errorf("a page as a document: %v", err)
	}
	if err := Command(t.Context(), []string{"-root", t.TempDir()}); err == nil || !strings.Contains(err.Error(), "is not a Pontoon checkout") {
		t.Errorf("without a checkout: %v", err)
	}
	if err := Command(t.Context(), []string{"-flag"}); err != cli.ErrSaid {
		t.Errorf("an unknown flag: %v", err)
	}
}
