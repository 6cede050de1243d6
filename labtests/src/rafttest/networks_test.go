package rafttest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// networks returns, for each scenario that a package's tests run, the flag that they pass for the network.
func networks(t *testing.T, pkg string) map[string]string {
	files, err := filepath.Glob(filepath.Join("..", pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	call, flags := regexp.MustCompile(`\(t, \d+, (true|false), \w+\)\.run\(.*rafttest\.(\w+)\)`), map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range call.FindAllStringSubmatch(string(text), -1) {
			flags[match[2]] = match[1]
		}
	}
	return flags
}

// The flag of make_config means "unreliable", and the flag of makeTest means "reliable".
func TestBothYearsUseTheSameNetwork(t *testing.T) {
	// The course's own tests of 2025 run these two on an unreliable network.
	differs := map[string]bool{"SnapshotAllCrash": true, "SnapshotInit": true}
	unreliable, reliable := networks(t, "raft"), networks(t, "raft1")
	if len(reliable) < 20 {
		t.Fatalf("found only %d tests", len(reliable))
	}
	for scenario, flag := range reliable {
		if other, shared := unreliable[scenario]; shared && (flag == other) != differs[scenario] {
			t.Errorf("%s: make_config gets unreliable=%s, and makeTest gets reliable=%s", scenario, other, flag)
		}
	}
}
