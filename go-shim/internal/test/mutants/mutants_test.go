package mutants

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var shouldRun = flag.Bool("mutants", false, "build package raft with the mutants, and run each against its test")

// root is the module's directory.
const root = "../../.."

type mutant struct{ name, test, file, old, new string }

func list(t *testing.T) (mutants []mutant) {
	text, err := os.ReadFile("guards.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
	for ; len(lines) >= 4; lines = lines[4:] {
		name, test, _ := strings.Cut(lines[0], " ")
		mutants = append(mutants, mutant{name, test, lines[1], lines[2], lines[3]})
	}
	if len(lines) > 0 || len(mutants) == 0 {
		t.Fatalf("guards.txt has %d mutants and then %q", len(mutants), lines)
	}
	return mutants
}

// mutate returns the changed sources by file name. The variable PONTOON_GO_MUTANT selects a mutant in them.
func mutate(t *testing.T, mutants []mutant) map[string]string {
	sources := map[string]string{}
	for _, m := range mutants {
		if sources[m.file] == "" {
			source, err := os.ReadFile(filepath.Join(root, m.file))
			if err != nil {
				t.Fatal(err)
			}
			sources[m.file] = string(source)
			dir := filepath.Dir(m.file)
			sources[filepath.Join(dir, "mutant.go")] = fmt.Sprintf("package %s\nimport \"os\"\nvar mutant = os.Getenv(\"PONTOON_GO_MUTANT\")\n", filepath.Base(dir))
		}
		if count := strings.Count(sources[m.file], m.old); count != 1 {
			t.Errorf("%s: %s has %q %d times", m.name, m.file, m.old, count)
		}
		sources[m.file] = strings.Replace(sources[m.file], m.old, strings.ReplaceAll(m.new, "MUTANT", fmt.Sprintf("(mutant == %q)", m.name)), 1)
	}
	return sources
}

// build compiles the tests of package raft with the changed sources.
func build(t *testing.T, sources map[string]string) (program string) {
	dir, replace := t.TempDir(), map[string]string{}
	for file, source := range sources {
		replace[file] = filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(replace[file], []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replace})
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	program = filepath.Join(dir, "raft.test")
	command := exec.Command("go", "test", "-C", root, "-vet=off", "-c", "-overlay", filepath.Join(dir, "overlay.json"), "-o", program, "./raft")
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return program
}

// Without -mutants, this checks only that each mutant still matches the source.
func TestEachMutantIsDetected(t *testing.T) {
	mutants := list(t)
	sources := mutate(t, mutants)
	if !*shouldRun || t.Failed() {
		return
	}
	program := build(t, sources)
	run := func(test, selected string) (string, error) {
		command := exec.Command(program, "-test.v", "-test.timeout=1m", "-test.run=^"+test+"$")
		command.Dir, command.Env = filepath.Join(root, "raft"), append(os.Environ(), "PONTOON_GO_MUTANT="+selected)
		output, err := command.CombinedOutput()
		return string(output), err
	}
	for _, m := range mutants {
		if output, err := run(m.test, ""); err != nil || !strings.Contains(output, "--- PASS: "+m.test) {
			t.Errorf("%s does not pass without a mutant: %v\n%s", m.test, err, output)
		} else if output, err := run(m.test, m.name); err == nil || strings.Contains(output, "test timed out") {
			t.Errorf("%s survives %s", m.name, m.test)
		} else {
			fmt.Printf("%-32s detected by %s\n", m.name, m.test)
		}
	}
}
