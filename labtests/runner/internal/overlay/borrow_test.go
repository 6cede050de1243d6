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
				return // make test-release also compiles the result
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

func TestKeptPackageGetsNoPrinterThatNeedsTheReplacedMake(t *testing.T) {
	t.Parallel()
	tree := testlab.Service(t, 2023, `var p *raft.Persister; raft.DPrintf("%v", p)`)
	testlab.Put(t, filepath.Join(tree.Raft, "util.go"), "package raft\n\nvar out *int\n\nfunc DPrintf(format string, a ...any) { *out++ }\n")
	if added := planWith(t, tree, Options{Keep: []string{"kvraft"}}).plan.RaftFiles.Added; len(added) != 0 {
		t.Errorf("added are %v", added)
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
		"of another variable":   {setup: "var other int\nfunc init() { other = 7 }", copied: true},
		"with Raft's internals": {setup: "func init() { level = 7 + new(Raft).votes }", reported: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tree := testlab.Write(t, 2023, false)
			testlab.Put(t, filepath.Join(tree.Dir, "log.go"), "package raft\nvar level int\nfunc verbose() bool { return level > 0 }\n")
			testlab.Put(t, filepath.Join(tree.Dir, "setup.go"), "package raft\n"+c.setup+"\n")
			add(t, tree.Dir, "config.go", "func used() bool { return verbose() }")
			byDefault := plan(t, tree)
			if text := byDefault.plan.Tested.Texts["pontoon_setup.go"]; text != "" {
				t.Errorf("copied %q by default", text)
			}
			if inits := byDefault.Inits(); (len(inits.Skipped) > 0) != c.copied || (len(inits.Rejected) > 0) != c.reported {
				t.Errorf("by default, these are left out: %+v", inits)
			}
			files := planWith(t, tree, Options{KeepInit: true}).plan.Tested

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
			if slices.Contains(files.Inits.Rejected, "raft/setup.go:2") != c.reported {
				t.Errorf("the rejected functions are %q", files.Inits.Rejected)
			}
		})
	}
}

func TestRejectedInitLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	tree := testlab.Write(t, 2023, false)
	testlab.Put(t, filepath.Join(tree.Dir, "log.go"), `package raft
var level, base int
func votes() int { return new(Raft).votes }
func init() { level = votes() }
func init() { level = 7 }
`)
	add(t, tree.Dir, "config.go", "func used() int { return level }")
	files := planWith(t, tree, Options{KeepInit: true}).plan.Tested
	text := files.Texts["pontoon_log.go"]
	if !strings.Contains(text, "level = 7") || strings.Contains(text, "votes") || !slices.Equal(files.Inits.Rejected, []string{"raft/log.go:4"}) {
		t.Errorf("rejected %q, and copied:\n%s", files.Inits.Rejected, text)
	}
}
