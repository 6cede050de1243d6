package overlay

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

// add appends to a file.
func add(t *testing.T, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, name)
	old, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	testlab.Put(t, file, string(old)+"\n"+text+"\n")
}

// printer is what many a student has in util.go, and calls everywhere.
const printer = `
type topic string

func (t topic) short() string { return string(t[:1]) }

const (
	dTest topic = "TEST"
	dVote topic = "VOTE"
)

var begun, other = time.Now(), 1

func Printer(t topic, format string, a ...interface{}) {
	fmt.Printf(format, append([]interface{}{time.Since(begun), t.short()}, a...)...)
}
`

func TestHarnessKeepsWhatItUsesOfTheStudent(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		year       int
		part       string
		uses, util string
		borrowed   []string
	}{
		"printer":                    {2024, "", "func used() { Printer(dTest, `%v %v`) }", printer, []string{"pontoon_util.go"}},
		"Debug a function":           {2023, "", "func used() { Debug(dVote, `%v %v`) }", strings.Replace(printer, "Printer", "Debug", 1), []string{"pontoon_util.go"}},
		"of what is hidden":          {2024, "kv", "var used Err = OK", "", []string{"pontoon_common.go"}},
		"since 2025":                 {2025, "rsm", "var used = !anotherRaft", "", []string{"pontoon_rsm.go"}},
		"since 2025, of the harness": {2025, "rsm", "var used proxy", "", nil},
		"nothing":                    {2024, "", "", printer, nil},
		"not to be had":              {2024, "", "func used() { Printer(nowhere) }", printer, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree := testlab.Write(t, c.year, false)
			if c.util != "" {
				testlab.Put(t, filepath.Join(tree.Raft, "util.go"), "package raft\n\nimport (\n\t\"fmt\"\n\t\"time\"\n)\n"+c.util)
			}
			tree = testlab.Part(t, tree, c.part)
			harness := "config.go"
			switch c.part {
			case "kv":
				testlab.Put(t, filepath.Join(tree.Dir, "common.go"), "package kvraft\n\ntype Err string\n\nconst OK = \"OK\"\n\ntype Clerk struct{}\n")
			case "rsm":
				harness = "test.go"
				testlab.Put(t, filepath.Join(tree.Dir, "rsm.go"), "package rsm\n\nvar anotherRaft bool\n\ntype RSM struct{}\n")
				testlab.Put(t, filepath.Join(tree.Dir, "proxy.go"), "package rsm\n\ntype proxy struct{}\n")
			}
			add(t, tree.Dir, harness, c.uses)
			o := plan(t, tree)
			if !slices.Equal(o.plan.Tested.Added, c.borrowed) {
				t.Fatalf("added are %v, want %v", o.plan.Tested.Added, c.borrowed)
			}
			if c.part == "rsm" && !slices.Contains(o.plan.Tested.Kept, "proxy.go") {
				t.Errorf("kept are %v", o.plan.Tested.Kept)
			}
			if c.borrowed == nil {
				if c.part == "" && !strings.Contains(o.plan.Tested.Texts["util.go"], "func DPrintf(") {
					t.Error("Pontoon's util.go is not there")
				}
				return
			}
			if testing.Short() {
				return // make test-long also compiles the result
			}
			if err := o.Write(); err != nil {
				t.Fatal(err)
			}
			goPath, env, flags := goList(t, o)
			cmd := gotool.Command(context.Background(), tree.Dir, env, goPath, append(append([]string{"vet"}, flags...), ".")...)
			if said, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, said)
			}
		})
	}
}

// What a kept package names of one below it comes from the student's, unless Pontoon's or the
// harness has it.
func TestKeptPackagesBorrowFromThoseBelow(t *testing.T) {
	t.Parallel()
	tree := testlab.Service(t, 2023, "raft.Printer(raft.Topic, raft.MakePersister())")
	testlab.Put(t, filepath.Join(tree.Raft, "util.go"), "package raft\n\nimport \"fmt\"\n\nconst Topic = 1\n\ntype hidden struct{}\n\nfunc Printer(args ...interface{}) { fmt.Println(args...) }\n")
	o := planWith(t, tree, Options{Keep: []string{"kvraft"}})
	if text := o.plan.RaftFiles.Texts["pontoon_util.go"]; !strings.Contains(text, "Topic") || !strings.Contains(text, "func Printer") || strings.Contains(text, "hidden") || len(o.plan.RaftFiles.Added) != 1 {
		t.Errorf("added are %v\n%s", o.plan.RaftFiles.Added, text)
	}
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	goPath, env, flags := goList(t, o)
	if _, err := o.Verify(context.Background(), goPath, env, flags); err != nil {
		t.Error(err)
	}
}

// What a student's groups call of a configuration comes along, with what that needs.
func TestKeptGroupsHaveTheMethodsOfAConfiguration(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	tree := testlab.Part(t, testlab.Write(t, 2023, false), "shardkv")
	testlab.Put(t, filepath.Join(tree.Dir, "more.go"), "package shardkv\n\nimport \"6.5840/shardctrler\"\n\nfunc next(c shardctrler.Config) int { return c.Next() }\n")
	testlab.Put(t, filepath.Join(tree.Src, "shardctrler", "more.go"), "package shardctrler\n\nfunc one() int { return 1 }\n\nfunc (c *Config) Next() int { return c.Num + one() }\n")
	o := planWith(t, tree, Options{Keep: []string{"shardkv"}})
	if err := o.Write(); err != nil {
		t.Fatal(err)
	}
	goPath, env, flags := goList(t, o)
	vet := exec.Command(goPath, append([]string{"vet", "-copylocks"}, append(flags, ".")...)...)
	vet.Dir, vet.Env = tree.Dir, env
	if out, err := vet.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestBorrowedHelpersKeepTheirInitialization(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		setup            string
		copied, reported bool
	}{
		"init":                  {setup: "func init() { level = 7 }", copied: true},
		"through a function":    {setup: "func init() { load() }\nfunc load() { level = 7 }", copied: true},
		"discarded call":        {setup: "var _ = load()\nfunc load() bool { level = 7; return true }", copied: true},
		"needed by another":     {setup: "var base int\nfunc init() { base = 7 }\nfunc init() { level = base }", copied: true},
		"with a lower package":  {setup: "import \"6.5840/rsm\"; func init() { level = rsm.Level }", reported: true},
		"with a renamed import": {setup: "import r \"6.5840/rsm\"; func init() { level = r.Level }", reported: true},
		"after a rejected one":  {setup: "func init() { level = new(Raft).votes }; func init() { level++ }", reported: true},
		"of another variable":   {setup: "var other int\nfunc init() { other = 7 }"},
		"with Raft's internals": {setup: "func init() { level = 7 + new(Raft).votes }", reported: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree := testlab.Write(t, 2023, false)
			testlab.Put(t, filepath.Join(tree.Dir, "log.go"), "package raft\nvar level int\nfunc verbose() bool { return level > 0 }\n")
			testlab.Put(t, filepath.Join(tree.Dir, "setup.go"), "package raft\n"+c.setup+"\n")
			add(t, tree.Dir, "config.go", "func used() bool { return verbose() }")
			files := plan(t, tree).plan.Tested

			want := ""
			if c.copied {
				want = "package raft " + c.setup
			}
			if got := files.Texts["pontoon_setup.go"]; !slices.Equal(strings.Fields(got), strings.Fields(want)) {
				t.Errorf("copied %q, want %q", got, want)
			}
			if !strings.Contains(files.Texts["pontoon_log.go"], "func verbose") {
				t.Error("the helper is missing")
			}
			if strings.Contains(strings.Join(files.Broken, " "), "setup.go:2") != c.reported {
				t.Errorf("the notes are %q", files.Broken)
			}
		})
	}
}

// An init function may create a log file, and fail if it cannot. Tests that never log must not depend on that.
func TestInitializationOfDisabledCodeIsLeftOut(t *testing.T) {
	t.Parallel()
	const state = `package raft
const off, verbosity = false, 0
var level int
var set bool
type counter struct{}
func (counter) add() { level++ }
var tracer *counter
var preset = &counter{}
func count() { level++ }
`
	const plain, withFile = "func init() { level = 7 }", `import "os"; func init() { os.Create("log"); level = 7 }`
	for body, copied := range map[string][]string{
		"if off { level++ }":                    nil,
		"if verbosity > 0 && set { level++ }":   nil,
		"if off { tracer.add() }":               nil,
		"if off { preset.add() }":               nil,
		"preset.add()":                          {plain, withFile},
		"tracer.add()":                          {plain, withFile},
		"if off { count() }":                    nil,
		"if off { counter{}.add() }":            nil,
		"if set || !off { return }; level++":    nil,
		"if off || set { count() }":             {plain},
		"if set && !off { return }; level++":    {plain},
		"if !off { level++ }":                   {plain, withFile},
		"counter{}.add()":                       {plain, withFile},
		"if off { println() } else { level++ }": {plain, withFile},
		"if level > 0 && off { println() }":     {plain},
		"goto end; return; end: level++":        {plain, withFile},
	} {
		t.Run(body, func(t *testing.T) {
			t.Parallel()
			tree := testlab.Write(t, 2023, false)
			testlab.Put(t, filepath.Join(tree.Dir, "log.go"), state+"func note() { "+body+" }\n")
			add(t, tree.Dir, "config.go", "func used() { note() }")
			for _, setup := range []string{plain, withFile} {
				testlab.Put(t, filepath.Join(tree.Dir, "setup.go"), "package raft\n"+setup+"\n")
				texts := plan(t, tree).plan.Tested.Texts
				if !strings.Contains(texts["pontoon_log.go"], "func note") {
					t.Error("the helper is missing")
				}
				if got := texts["pontoon_setup.go"]; (got != "") != slices.Contains(copied, setup) {
					t.Errorf("of %q, this is copied: %q", setup, got)
				}
			}
		})
	}
}

func TestInitDoesNotEnableALoggerWithoutItsSetup(t *testing.T) {
	t.Parallel()
	for setup, copied := range map[string]bool{
		`func init() { out = os.Stderr }`:                                                              true,
		`func init() { out, _ = os.Create("log") }`:                                                    false,
		`func calledByMake() { out = os.Stderr }`:                                                      false,
		`func init() { files = make(map[int]*os.File) }; func calledByMake() { files[0] = os.Stderr }`: false,
		`func init() { if !verbose { out = os.Stdout } }; func calledByMake() { out = os.Stderr }`:     false,
		`func init() { if !verbose { out = os.Stdout } }; func calledByMake() { out = &os.File{} }`:    false,
		`func init() { out = &os.File{} }; func calledByMake() { out.Sync() }`:                         false,
		`func init() { out = os.Stderr }; func calledByMake() { out.Sync() }`:                          true,

		`func init() { out = wrap(nil) }; func wrap(f *os.File) *os.File { return f }; func calledByMake() { out.Sync() }`: false,
		`func init() { if !verbose { open() } }; func open() { out = os.Stderr }; func calledByMake() { open() }`:          false,
		`func init() { open() }; func open() { out = os.Stderr }; func calledByMake() { note() }`:                          true,

		`func calledByMake() { files[0] = os.Stderr }`:                false,
		`func calledByMake() { debug.file = os.Stderr }`:              false,
		`func calledByMake() { open(&out) }; func open(**os.File) {}`: false,
		`func calledByMake() { println(verbose, width, console) }`:    true,
	} {
		tree := testlab.Write(t, 2023, false)
		testlab.Put(t, filepath.Join(tree.Dir, "log.go"), `package raft
import "os"
var verbose bool
var width = 80
var console = os.NewFile(2, "")
var out *os.File = nil
var files = map[int]*os.File{}
var debug struct{ file *os.File }
func init() { verbose = true }
func note() { if verbose { println(width, console, out.Name(), files[0].Name(), debug.file.Name()) } }
`+setup)
		add(t, tree.Dir, "config.go", "func used() { note() }")
		got := plan(t, tree).plan.Tested.Texts["pontoon_log.go"]
		if !strings.Contains(got, "func note") || strings.Contains(got, "func init") != copied {
			t.Errorf("with %q, this is copied:\n%s", setup, got)
		}
	}
}

// The value's expression does not show whether Make still has to fill it, but the variable's type does.
func TestInitDoesNotEnableALoggerThatMakeMayFill(t *testing.T) {
	t.Parallel()
	for declaration, copied := range map[string]bool{
		"out int":                   true,
		"out level; type level int": true,
		"out *loggers; func always() { out.print() }": true,
		"out loggers; func always() { out.print() }":  false,
		"out cycle; type cycle *cycle":                false,
		"out func()":                                  true,
		"out *os.File":                                true,
		"out map[int]*os.File":                        false,
		"out []*os.File":                              false,
		"out *loggers":                                false,
		"out loggers":                                 false,
		"out any":                                     false,
		"out = loggers{}":                             false,
	} {
		tree := testlab.Write(t, 2023, false)
		testlab.Put(t, filepath.Join(tree.Dir, "log.go"), `package raft
import "os"
type loggers struct{ file *os.File }
func (*loggers) print() {}
func create[T any](value T) T { return value }
func init() { verbose, out = true, create(out) }
func note() { if verbose { create(out) } }
func calledByMake() { create(out) }
var verbose bool
var `+declaration)
		if strings.Contains(declaration, "always") {
			add(t, tree.Dir, "config.go", "func alsoUsed() { always() }")
		}
		add(t, tree.Dir, "config.go", "func used() { note() }")
		got := plan(t, tree).plan.Tested.Texts["pontoon_log.go"]
		if !strings.Contains(got, "func note") || strings.Contains(got, "func init") != copied {
			t.Errorf("with var %s, this is copied:\n%s", declaration, got)
		}
	}
}

// Even a call that the tests also make may set the logger up.
func TestInitDoesNotEnableAGuardedLoggerThatMakeUses(t *testing.T) {
	t.Parallel()
	const withParameter = "func note() { printTo(out) }; func printTo(l *logger) { if verbose { l.write() } }; "
	const withMethod = "func note() { out.print() }; func (l *logger) print() { if verbose { l.write() } }; "
	for _, code := range []string{
		withParameter + "func calledByMake() { out.open() }",
		withMethod + "func calledByMake() { out.print() }",
		withMethod + "func calledByMake() { out.open(); out.print() }",
		withMethod + "func calledByMake() { l := out; l.open() }",
	} {
		tree := testlab.Write(t, 2023, false)
		testlab.Put(t, filepath.Join(tree.Dir, "log.go"), `package raft
type logger struct{ write func() }
var verbose bool
var out *logger
func newLogger() *logger { return &logger{} }
func init() { verbose, out = true, newLogger() }
func (l *logger) open() { l.write = func() {} }
`+code)
		add(t, tree.Dir, "config.go", "func used() { note() }")
		got := plan(t, tree).plan.Tested.Texts["pontoon_log.go"]
		if !strings.Contains(got, "func note") || strings.Contains(got, "func init") {
			t.Errorf("with %q, this is copied:\n%s", code, got)
		}
	}
}

// A method that works on a nil pointer needs no init, and with one it may use a field that only Make sets.
func TestInitDoesNotEnableALoggerThatWorksWhileNil(t *testing.T) {
	t.Parallel()
	for body, copied := range map[string]bool{
		"l.write()":                         true,
		"if l.isOn { l.write() }":           true,
		"if verbose { l.write() }":          false,
		"if l == nil { return }; l.write()": false,

		"println(); if verbose { l.write() }":       false,
		"if l.isEnabled() { l.write() }":            false,
		"if verbose && l.isOn { l.write() }":        false,
		"if l.isOn && verbose { l.write() }":        true,
		"switch { case verbose: l.write() }":        false,
		"println(l.isOn); if verbose { l.write() }": true,
	} {
		tree := testlab.Write(t, 2023, false)
		testlab.Put(t, filepath.Join(tree.Dir, "log.go"), `package raft
type logger struct{ isOn bool; write func() }
var verbose bool
var out *logger
func newLogger() *logger { return &logger{} }
func init() { verbose, out = true, newLogger() }
func calledByMake() { out.write = func() {} }
func note() { out.print() }
func (l *logger) isEnabled() bool { return verbose }
func (l *logger) print() { `+body+" }")
		add(t, tree.Dir, "config.go", "func used() { note() }")
		got := plan(t, tree).plan.Tested.Texts["pontoon_log.go"]
		if !strings.Contains(got, "func note") || strings.Contains(got, "func init") != copied {
			t.Errorf("with %q, this is copied:\n%s", body, got)
		}
	}
}

func TestInitDoesNotEnableALoggerWhoseDirectoryMakeCreates(t *testing.T) {
	t.Parallel()
	for setup, copied := range map[string]bool{
		`func calledByMake() { note() }`:                     true,
		`func calledByMake() { os.MkdirAll("logs", 0o755) }`: false,
	} {
		tree := testlab.Write(t, 2023, false)
		testlab.Put(t, filepath.Join(tree.Dir, "log.go"), `package raft
import "os"
var verbose bool
func init() { verbose = true }
func note() { if verbose { os.Create("logs/raft") } }
`+setup)
		add(t, tree.Dir, "config.go", "func used() { note() }")
		got := plan(t, tree).plan.Tested.Texts["pontoon_log.go"]
		if !strings.Contains(got, "func note") || strings.Contains(got, "func init") != copied {
			t.Errorf("with %q, this is copied:\n%s", setup, got)
		}
	}
}
