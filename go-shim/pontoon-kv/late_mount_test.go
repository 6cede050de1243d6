package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// machines are three servers whose volumes can be missing at a start. Renames stand for mounts: a server's
// directory is either its volume or its mount point, and the other of the two is kept under another name.
type machines struct {
	*statefulSet
	isUnmounted map[int]bool
}

func (m *machines) mount(n int) {
	m.must(os.Rename(m.path("volume", n), m.path("below", n)))
	m.must(os.Rename(m.path("unmounted", n), m.path("volume", n)))
	m.isUnmounted[n] = false
}

// rebootWithoutVolumes stops some servers, and then starts them on their mount points.
func (m *machines) rebootWithoutVolumes(servers ...int) {
	for _, n := range servers {
		m.delete(n)
	}
	for _, n := range servers {
		m.must(os.Rename(m.path("volume", n), m.path("unmounted", n)))
		m.isUnmounted[n] = true
		m.pods[n] = m.create(n)
	}
	for _, n := range servers {
		m.await(n, m.Liveness)
	}
}

// rebootInTurn lets each server join from its mount point, and acknowledge writes there.
func (m *machines) rebootInTurn(servers ...int) {
	for _, n := range servers {
		m.rebootWithoutVolumes(n)
		m.settle()
	}
}

// runStep runs the commands of a step of "A late mount" on a machine.
func (m *machines) runStep(step, n int) {
	m.Helper()
	page, err := os.ReadFile("../../docs/recover.md")
	m.must(err)
	_, section, _ := strings.Cut(string(page), "\n## A late mount\n")
	block := regexp.MustCompile(fmt.Sprintf("(?m)^%d\\. .*\n(?: +.*\n)*\n +```sh\n([^`]+)```", step)).FindStringSubmatch(section)
	if block == nil {
		m.Fatalf("step %d has no commands", step)
	}
	shell := exec.Command("sh", "-ec", strings.NewReplacer("/var/lib/kv", `"$volume"`, "/mnt/below/kv", `"$below"`).Replace(block[1]))
	shell.Env = append(os.Environ(), "volume="+m.path("volume", n), "below="+m.path("below", n))
	if output, err := shell.CombinedOutput(); err != nil {
		m.Fatalf("step %d on machine %d: %v\n%s", step, n, err, output)
	}
}

// checkedFiles is the line of check that starts with "Server". It is zero if there is no such line.
type checkedFiles struct {
	server, cluster string
	term, index     uint64
}

func (m *machines) check(dir string) (files checkedFiles) {
	output, _ := run(os.Args[0], nil, "check", dir) // the steps also cover a failure
	m.Log(output)
	if line := regexp.MustCompile(`(?m)^Server (\d+) at .*, cluster (\w+), last entry (\d+) of term (\d+)\.$`).FindStringSubmatch(output); line != nil {
		_, err := fmt.Sscan(strings.Join(line[1:], " "), &files.server, &files.cluster, &files.index, &files.term)
		m.must(err)
	}
	return files
}

// isMountPointCurrent is the table of step 10.
func (m *machines) isMountPointCurrent(volume, below checkedFiles, original string) bool {
	switch {
	case below.cluster != original:
		return false
	case volume.cluster != original:
		return true
	case slices.Compare([]uint64{volume.term, volume.index}, []uint64{below.term, below.index}) >= 0:
		return false
	case volume.server == below.server:
		m.Fatalf("the steps take the files of server %s for an old copy", below.server)
	}
	return true
}

// repair follows "A late mount" in docs/recover.md, and returns the servers whose mount points had the current files.
func (m *machines) repair() (joined []int) {
	var misplaced []int
	for n := range m.pods { // steps 4 and 5; no volume hides the files of a running server
		below := m.path("below", n)
		if m.isUnmounted[n] {
			below = m.path("volume", n)
		}
		if _, err := os.Stat(filepath.Join(below, "log")); err == nil {
			misplaced = append(misplaced, n)
		}
	}
	for _, n := range misplaced { // step 6
		m.delete(n)
	}
	volume, below, original := map[int]checkedFiles{}, map[int]checkedFiles{}, ""
	for _, n := range misplaced { // steps 7 to 9
		if m.isUnmounted[n] {
			m.mount(n)
		}
		volume[n], below[n] = m.check(m.path("volume", n)), m.check(m.path("below", n))
		if original = volume[misplaced[0]].cluster; original == "" || volume[n].cluster != original {
			m.Fatalf("the volumes do not show one cluster ID: %v", volume)
		}
	}
	for _, n := range misplaced {
		if m.isMountPointCurrent(volume[n], below[n], original) {
			joined = append(joined, n)
			m.runStep(11, n)
			m.runStep(12, n)
		}
		m.runStep(13, n)
	}
	for _, n := range misplaced { // step 15
		m.pods[n] = m.create(n)
	}
	m.settle() // step 16
	return joined
}

func TestLateMountLosesNothing(t *testing.T) {
	if os.Getenv("PONTOON_LONG") == "" {
		t.Skip("set PONTOON_LONG=1, as make test-long does")
	}
	for name, test := range map[string]struct {
		accident func(m *machines)
		joined   []int
	}{
		"all at once": {func(m *machines) { m.rebootWithoutVolumes(0, 1, 2) }, nil},
		"all in turn": {func(m *machines) { m.rebootInTurn(0, 1, 2) }, []int{0, 1, 2}},
		"two in turn": {func(m *machines) { m.rebootInTurn(0, 1) }, []int{0, 1}},
		"one in turn and two at once": {func(m *machines) {
			m.rebootInTurn(0)
			m.rebootWithoutVolumes(1, 2)
		}, []int{0}},
		"files left by an earlier accident": {func(m *machines) {
			m.rebootInTurn(0)
			m.delete(0)
			m.mount(0)
			m.must(os.RemoveAll(m.path("volume", 0))) // the operator replaces the disk
			m.pods[0] = m.create(0)
			m.settle()
			m.rebootInTurn(1)
		}, []int{1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &machines{newStatefulSet(t, false), map[int]bool{}}
			m.scale(3)
			for n := range m.pods {
				m.await(n, m.Liveness)
			}
			if output, err := m.tool(0, "init"); err != nil {
				t.Fatal(output, err)
			}
			checkLedger := m.write()
			m.settle()
			test.accident(m)
			joined := m.repair()
			checkLedger()
			if !slices.Equal(joined, test.joined) {
				t.Errorf("the steps kept the mount points of servers %v, want %v", joined, test.joined)
			}
		})
	}
}
