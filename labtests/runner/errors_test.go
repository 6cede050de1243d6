package main

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const failing = `package raft

import "testing"

func TestAlwaysFails2A(t *testing.T) { t.Fatal("as it should") }
`

func TestFailureIsPassedOn(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2022, put("fails_test.go", failing))
	for _, mode := range [][]string{{"-real"}, nil, {"-real", "-jobs", "1"}} {
		code, out, words := l.run(nil, append(mode, "-run", "AlwaysFails")...)
		if code != 1 || !strings.Contains(out, "as it should") || !strings.Contains(out, "--- FAIL: TestAlwaysFails2A") || !strings.Contains(out, "\nFAIL\n") {
			t.Errorf("%v: exit code %d\n%s%s", mode, code, out, words)
		}
		if strings.Contains(words, "exit status") {
			t.Errorf("%v: labrun adds to go's words: %s", mode, words)
		}
	}
}

func TestCompileErrorsArePassedOn(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2022, put("config.go", "\nvar _ = role\n"))
	for _, mode := range [][]string{{"-real"}, nil, {"-real", "-jobs", "1"}} {
		code, out, words := l.run(nil, append(mode, "-part", "2A")...)
		if code != 2 || strings.Count(words, "undefined: role") != 1 {
			t.Errorf("%v: exit code %d\n%s%s", mode, code, out, words)
		}
		head := "labrun: package raft does not compile with Pontoon in it; Pontoon replaces raft.go"
		if at := strings.Index(words, head); at < 0 || at > strings.LastIndex(words, "undefined: role") {
			t.Errorf("%v: no line about the files before the errors: %s", mode, words)
		}
	}
}

// A signal to labrun alone ends everything, and leaves nothing behind.
func TestSignal(t *testing.T) {
	const waits = `package raft

import (
	"os"
	"testing"
)

func TestWaits2A(t *testing.T) {
	os.Stdout.WriteString("waiting\n")
	select {}
}
`
	l := newLab(t, 2023, put("waits_test.go", waits))
	cmd := command(t, []string{"TMPDIR=" + l.tmp}, "test", "-lab", l.dir, "-impl", "pontoon", "-real", "-run", "Waits")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var words bytes.Buffer
	cmd.Stderr = &words
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	if !lines.Scan() || lines.Text() != "waiting" {
		t.Errorf("labrun said %q", lines.Text())
	}
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Error(err)
	}
	for lines.Scan() { // until the test program, which holds the pipe, is gone
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 130 {
		t.Errorf("%v\n%s", err, words.String())
	}
	l.checkUntouched()
}

// Everything that the user can put right is one sentence and exit code 2.
func TestSentences(t *testing.T) {
	t.Parallel()
	l := newLab(t, 2023, nil)
	empty := t.TempDir()
	onlyGo := t.TempDir()
	goPath, err := exec.LookPath("go")
	if err == nil {
		err = os.Symlink(goPath, filepath.Join(onlyGo, "go"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		env  []string
		args []string
		want string
	}{
		"no directory":      {args: []string{"-lab", "/nowhere"}, want: "/nowhere does not exist"},
		"no lab":            {args: []string{"-lab", empty}, want: "is not a 6.824 or 6.5840 lab"},
		"no such part":      {args: []string{"2E"}, want: "this 2023 checkout has no part 2E: it has 2A, 2C, 2D (package raft); "},
		"no such kv part":   {args: []string{"-part", "3E"}, want: "has no part 3E: it has 2A, 2C, 2D (package raft)"},
		"no such test":      {args: []string{"-run", "Nothing"}, want: "no test matches"},
		"bad expression":    {args: []string{"-run", "("}, want: "is not a valid regular expression"},
		"argument":          {args: []string{"./lab"}, want: `unexpected argument "./lab": the lab's directory is given with -lab`},
		"two parts":         {args: []string{"2A", "-race", "2B"}, want: `unexpected argument "2B": one part at a time`},
		"part and -part":    {args: []string{"2A", "-part", "2B"}, want: `unexpected argument "2A": one part at a time`},
		"keep what":         {args: []string{"-keep", "paxos"}, want: "this 2023 checkout has no part paxos"},
		"keep in Raft":      {args: []string{"-keep", "kvraft", "-part", "2A"}, want: "-keep kvraft: package raft, whose tests these are, does not use it"},
		"count":             {args: []string{"-count", "0"}, want: "must be at least 1"},
		"jobs":              {args: []string{"-jobs", "0"}, want: "must be at least 1"},
		"both clocks":       {args: []string{"-real", "-virtual"}, want: "choose one"},
		"out in the lab":    {args: []string{"-out", filepath.Join(l.dir, "src", "new", "logs")}, want: "lies inside the lab tree"},
		"out is a file":     {args: []string{"-out", "/dev/null/logs"}, want: "-out: "},
		"trace in the lab":  {args: []string{"-trace", l.dir + "/src/raft"}, want: "lies inside the lab tree"},
		"json nowhere":      {args: []string{"-json", "/nowhere/results.json"}, want: "-json: open /nowhere"},
		"timeout":           {args: []string{"-timeout", "-1s"}, want: "must not be negative"},
		"lib":               {args: []string{"-lib", "both"}, want: "must be static or shared"},
		"no Pontoon":        {args: []string{"-root", empty}, want: "is not a Pontoon checkout"},
		"no Pontoon in env": {env: []string{"PONTOON_ROOT=" + empty}, want: "is not a Pontoon checkout"},
		"no go":             {env: []string{"PATH=" + empty}, want: "go is not on PATH"},
		"no compiler":       {env: []string{"PATH=" + onlyGo}, want: "C compiler"},
		"no cargo":          {env: []string{"PATH=" + onlyGo, "CC=" + goPath}, want: "cargo is not on PATH"},
		"TMPDIR in the lab": {env: []string{"TMPDIR=" + filepath.Join(l.dir, "src", "raft")}, want: "lies inside the lab tree"},
		"no TMPDIR":         {env: []string{"TMPDIR=/nowhere"}, want: "set TMPDIR to one that is"},
		"mutant":            {env: []string{"PONTOON_MUTANT=vote-twice"}, want: "has no effect without -cargo-feature mutants"},
		"cgo off":           {env: []string{"CGO_ENABLED=0"}, want: "cgo is switched off"},
	} {
		t.Run(name, func(t *testing.T) {
			l := *l
			l.t = t
			code, out, words := l.run(c.env, c.args...)
			last := words[strings.LastIndex(strings.TrimSpace(words), "\n")+1:]
			if code != 2 || out != "" || !strings.HasPrefix(last, "labrun: ") || !strings.Contains(last, c.want) {
				t.Errorf("exit code %d, %q\n%s", code, out, words)
			}
		})
	}
}
