package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mountTools replace the programs that need root. The directory $MOUNTS stands for a mount namespace, in which the link
// "data" is the mount point. It leads either to the volume or to the directory below it.
//
// The replacements of sync, rm and mv check that a power cut cannot destroy a file. The directory "durable" has the
// files of $HOME as they were at its last sync, and a file may be removed only if that directory has an equal copy.
var mountTools = map[string]string{
	"unshare": `test "$1" = -m; shift; copy=$(mktemp -d "$HOME/../mounts.XXXXXX"); cp -RP "$MOUNTS/data" "$copy"; MOUNTS=$copy "$@"`,
	"findmnt": `test "$*" = "$MOUNTS/data"; test "$(readlink "$1")" = ../volume`,
	"mount":   `test "$*" = "$MOUNTS/data"; ln -sfn ../volume "$1"`,
	"umount":  `test "$*" = "-ln $MOUNTS/data"; ln -sfn ../below "$2"`,
	"chattr":  `false`, // as on a file system without attributes
	"sync":    `test "$1" = -f; case $2 in "$HOME"*) command -p rm -rf "$HOME/../durable"; cp -R "$HOME" "$HOME/../durable";; esac`,
	"mv":      `echo "mv between file systems removes the originals before their copies are durable"; exit 1`,
	"rm": `test "$1" = -r; shift
		for file; do
			for copy in "$HOME"/../durable/*/"${file##*/}"; do diff -r "$file" "$copy" >/dev/null 2>&1 && continue 2; done
			echo "rm: $file has no durable copy"; exit 1
		done
		command -p rm -r "$@"`,
}

// machines are three servers whose volumes can be missing at a start.
type machines struct {
	*statefulSet
	tools        string // the directory with the mountTools
	subdirectory string // the path of the data directory within the volume
}

func newMachines(t *testing.T, tools, subdirectory string) *machines {
	m := &machines{newStatefulSet(t, false), tools, subdirectory}
	for n := range 3 {
		for _, dir := range []string{"root", "mounts", "volume" + subdirectory, "below" + subdirectory} {
			m.must(os.MkdirAll(m.file(n, dir), 0o700))
		}
		m.must(os.Symlink("../volume", m.file(n, "mounts/data")))
		m.must(os.Symlink(m.file(n, "mounts/data"+subdirectory), m.path("volume", n)))
	}
	m.scale(3)
	for n := range m.pods {
		m.await(n, m.Liveness)
	}
	if output, err := m.tool(0, "init"); err != nil {
		t.Fatal(output, err)
	}
	return m
}

func (m *machines) file(n int, name string) string { return filepath.Join(m.path("machine", n), name) }

// reboot stops some servers, and then starts them in a place, which is "volume" or "below".
func (m *machines) reboot(place string, servers ...int) {
	for _, n := range servers {
		m.delete(n)
	}
	for _, n := range servers {
		m.must(os.Remove(m.file(n, "mounts/data")))
		m.must(os.Symlink("../"+place, m.file(n, "mounts/data")))
		m.pods[n] = m.create(n)
	}
	for _, n := range servers {
		m.await(n, m.Liveness)
	}
}

// rebootInTurn lets each server join from below its volume, and acknowledge writes there.
func (m *machines) rebootInTurn(servers ...int) {
	for _, n := range servers {
		m.reboot("below", n)
		m.settle()
	}
}

// command returns the command of a step in docs/recover.md, with the paths of these machines.
func (m *machines) command(heading string, step int) string {
	m.Helper()
	page, err := os.ReadFile("../../docs/recover.md")
	m.must(err)
	_, section, _ := strings.Cut(string(page), "\n### "+heading)
	section, _, _ = strings.Cut(section, "\n#")
	block := regexp.MustCompile(fmt.Sprintf("(?m)^%d\\. .*\n(?: +.*\n)*\n +```sh\n([^`]+)```", step)).FindStringSubmatch(section)
	if block == nil {
		m.Fatalf("step %d of %q has no command", step, heading)
	}
	command := regexp.MustCompile(`((?:findmnt|mount)(?: -\w+)?) /var/lib/kv`).ReplaceAllString(block[1], `$1 "$$MOUNTS"/data`)
	return strings.NewReplacer("/var/lib/kv", `"$MOUNTS"/data`+m.subdirectory, "/root", `"$HOME"`).Replace(command)
}

// shell runs a command on a machine.
func (m *machines) shell(n int, command string) (string, error) {
	shell := exec.Command("sh", "-c", command)
	shell.Dir = m.file(n, "root")
	shell.Env = append(os.Environ(), "HOME="+shell.Dir, "MOUNTS="+m.file(n, "mounts"), "PATH="+m.tools+":"+os.Getenv("PATH"))
	output, err := shell.CombinedOutput()
	return string(output), err
}

// runStep runs the command of a step. As in the manual, it may fail only because * matches no file.
func (m *machines) runStep(n int, heading string, step int) {
	m.Helper()
	if output, err := m.shell(n, m.command(heading, step)); err != nil && !strings.Contains(output, "/data"+m.subdirectory+"/*") {
		m.Fatalf("step %d of %q on machine %d: %v\n%s", step, heading, n, err, output)
	}
}

// lookBelow returns the machines that list files below their volumes.
func (m *machines) lookBelow() (listed []int) {
	for n := range m.pods {
		before := m.isMounted(n)
		if output, err := m.shell(n, m.command("Find your case", 2)); err == nil && output != "" {
			listed = append(listed, n)
		}
		if m.isMounted(n) != before {
			m.Fatalf("the look below the volume has changed the mounts of machine %d", n)
		}
	}
	return listed
}

func (m *machines) isMounted(n int) bool {
	target, err := os.Readlink(m.file(n, "mounts/data"))
	m.must(err)
	return target == "../volume"
}

func (m *machines) clearBelow(n int) {
	for step := 1; step <= 3; step++ {
		m.runStep(n, "Clear the directory", step)
	}
	if info, err := os.Stat(m.file(n, "below"+m.subdirectory+"/log")); err != nil || info.IsDir() {
		m.Fatalf("machine %d has no plain file named log below its volume", n)
	}
	if !m.isMounted(n) {
		m.Fatalf("machine %d has not mounted its volume", n)
	}
}

// movedFiles is a directory in a machine's /root, with its last entry.
type movedFiles struct {
	machine     int
	name        string
	index, term uint64
}

// checkMoved returns the directories of this name for which check prints a cluster ID.
func (m *machines) checkMoved(name string) (found []movedFiles) {
	for n := range m.pods {
		output, _ := run(os.Args[0], nil, "check", m.file(n, "root/"+name)) // it fails for an empty directory
		m.Log(output)
		if line := regexp.MustCompile(`(?m)^Server .*, cluster \w+, last entry (.*)`).FindStringSubmatch(output); line != nil {
			files := movedFiles{machine: n, name: name}
			_, err := fmt.Sscanf(line[1], "%d of term %d.", &files.index, &files.term)
			m.must(err)
			found = append(found, files)
		}
	}
	return found
}

// caseA replaces the disks of the listed servers in turn.
func (m *machines) caseA(listed []int) {
	for _, n := range listed {
		m.delete(n)
		m.clearBelow(n)
		m.runStep(n, "Case A", 3)
		m.pods[n] = m.create(n)
		m.settle()
	}
	if below, volumes := m.checkMoved("kv.below"), m.checkMoved("kv.volume"); len(below) != len(listed) || len(volumes) != len(listed) {
		m.Fatalf("the steps kept %v and %v, want both directories of machines %v", below, volumes, listed)
	}
}

// stopAndClear follows steps 7 to 9 of "Find your case", and returns the directories that have a cluster ID.
func (m *machines) stopAndClear() []movedFiles {
	for n := range m.pods {
		m.delete(n)
	}
	for n := range m.pods {
		m.clearBelow(n)
	}
	return m.checkMoved("kv.below")
}

// caseB starts the servers on their volumes.
func (m *machines) caseB([]int) {
	if below := m.stopAndClear(); len(below) != 0 {
		m.Fatalf("the steps lead to case C, because of %v", below)
	}
	for n := range m.pods {
		m.pods[n] = m.create(n)
	}
}

// caseC recovers the cluster from the directory with the latest entry.
func (m *machines) caseC([]int) {
	below := m.stopAndClear()
	if len(below) == 0 {
		m.Fatal("the steps lead to case B")
	}
	for n := range m.pods {
		m.runStep(n, "Case C", 2)
	}
	sources := slices.Concat(below, m.checkMoved("kv.volume"))
	best := slices.MaxFunc(sources, func(a, b movedFiles) int {
		return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index))
	})
	copyBack := strings.ReplaceAll(m.command("Case C", 6), "kv.below", best.name)
	if output, err := m.shell(best.machine, copyBack); err != nil {
		m.Fatal(output, err)
	}
	for _, command := range []string{m.command("Case C", 2), copyBack} {
		if _, err := m.shell(best.machine, command); err == nil {
			m.Fatalf("this command accepts a target that has files: %s", command)
		}
	}
	if _, err := os.Stat(filepath.Join(m.path("volume", best.machine), "id")); err != nil {
		m.Fatal("a repeated command has moved files before it failed:", err)
	}
	if output, err := run(os.Args[0], nil, "recover", m.path("volume", best.machine)); err != nil {
		m.Fatal(output, err)
	}
	for i := range m.pods {
		n := (best.machine + 1 + i) % len(m.pods) // the recovered server comes last
		m.pods[n] = m.create(n)
	}
	if kept := slices.Concat(m.checkMoved("kv.below"), m.checkMoved("kv.volume")); len(kept) != len(below)+len(m.pods) {
		m.Fatalf("the steps kept %v, want every volume's files and %v", kept, below)
	}
}

// TestLateMountCommandsLoseNothing runs the shell blocks of "A late mount" in docs/recover.md. It does not read the
// sentences: the choice of the case and of the directory is written here. It covers no backup and no second attempt.
func TestLateMountCommandsLoseNothing(t *testing.T) {
	if os.Getenv("PONTOON_LONG") == "" {
		t.Skip("set PONTOON_LONG=1, as make test-long does")
	}
	tools := t.TempDir()
	for name, script := range mountTools {
		if err := os.WriteFile(filepath.Join(tools, name), []byte("#!/bin/sh -e\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, test := range map[string]struct {
		accident func(m *machines)
		listed   []int // the machines that have files below their volumes
		repair   func(m *machines, listed []int)
	}{
		"two in turn":  {func(m *machines) { m.rebootInTurn(0, 1) }, []int{0, 1}, (*machines).caseA},
		"all together": {func(m *machines) { m.reboot("below", 0, 1, 2) }, []int{0, 1, 2}, (*machines).caseB},
		"all in turn and back": {func(m *machines) { // only the hidden directories have the latest writes
			m.rebootInTurn(0, 1, 2)
			m.reboot("volume", 0, 1, 2)
		}, []int{0, 1, 2}, (*machines).caseC},
		"one in turn and down and two together": {func(m *machines) { // only volumes have the latest writes
			m.rebootInTurn(0)
			m.delete(0)
			m.awaitWrites()
			m.reboot("below", 1, 2)
		}, []int{0, 1, 2}, (*machines).caseC},
	} {
		for layout, subdirectory := range map[string]string{"volume at the directory": "", "volume at a parent": "/kv"} {
			t.Run(name+"/"+layout, func(t *testing.T) {
				t.Parallel()
				m := newMachines(t, tools, subdirectory)
				checkLedger := m.write()
				m.settle()
				test.accident(m)
				if listed := m.lookBelow(); !slices.Equal(listed, test.listed) {
					t.Fatalf("machines %v list files below their volumes, want %v", listed, test.listed)
				}
				test.repair(m, test.listed)
				m.settle()
				checkLedger()
				if listed := m.lookBelow(); listed != nil {
					t.Errorf("machines %v still list files below their volumes", listed)
				}
			})
		}
	}
}
