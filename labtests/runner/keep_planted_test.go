package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/passes"
)

// plantedService is a correct service with bugs that the variable BUG switches on. A bug that fails a test on the
// paper's Raft must also fail it on Pontoon, or -keep would clear a faulty service.
type plantedService struct {
	write     func(root, dir string) error
	dir, keep string
	files     map[string]string // the name in testdata/planted of each file in dir
	detects   map[string]string // for each bug, a test of the lab that it fails
}

var plantedServices = map[string]plantedService{
	"2023": {
		write: fixture.WriteWhole, dir: "kvraft", keep: "kvraft",
		files: map[string]string{"server.go": "kvraft.go.txt"},
		detects: map[string]string{
			"any-entry": "OnePartition3A", "replies-before-commit": "OnePartition3A", "read-without-log": "OnePartition3A",
			"no-table": "UnreliableOneKey3A", "table-in-handler": "PersistPartitionUnreliable3A", "never-snapshots": "SnapshotSize3B",
			"no-restore-at-start": "SnapshotUnreliableRecover3B", "table-not-in-snapshot": "SnapshotUnreliableRecover3B",
			"snapshot-before-apply": "SnapshotUnreliableRecover3B", "ignores-snapshot": "SnapshotUnreliableRecoverConcurrentPartition3B",
		},
	},
	"2025": {
		write: fixture.WriteWhole2025, dir: "kvraft1", keep: "kvraft,rsm",
		files: map[string]string{"server.go": "kvraft1.go.txt", "rsm/rsm.go": "rsm.go.txt"},
		detects: map[string]string{
			"any-entry": "OnePartition4B", "replies-before-commit": "OnePartition4B", "read-without-log": "OnePartition4B",
			"never-snapshots": "SnapshotSize4C", "no-maybe": "SnapshotUnreliable4C",
			"no-restore-at-start": "SnapshotUnreliableRecover4C", "versions-not-in-snapshot": "SnapshotUnreliableRecover4C",
		},
	},
}

// withBug separates the name of a lab's test from the bug with which it runs.
const withBug = "_with_"

// install writes the lab with the service, and a test for each bug.
func (s plantedService) install(t *testing.T, dir string) error {
	if err := s.write(root(t), dir); err != nil {
		return err
	}
	pkg := filepath.Join(dir, "src", s.dir)
	tests := "package kvraft\n\nimport \"testing\"\n"
	for bug, test := range s.detects {
		name := "Test" + test + withBug + strings.ReplaceAll(bug, "-", "_")
		tests += fmt.Sprintf("\nfunc %s(t *testing.T) { t.Setenv(\"BUG\", %q); Test%s(t) }\n", name, bug, test)
	}
	err := errors.Join(os.Remove(filepath.Join(pkg, "client.go")), writeAll(pkg, "planted_test.go", tests))
	for name, source := range s.files {
		err = errors.Join(err, writeAll(pkg, name, read(t, filepath.Join("testdata", "planted", source))))
	}
	return err
}

// check runs some of the lab's tests with three seeds, both without a bug and with each bug that they detect.
func (s plantedService) check(t *testing.T, tests ...string) {
	dir := t.TempDir()
	if err := s.install(t, dir); err != nil {
		t.Fatal(err)
	}
	_, out, words := result(t, command(t, []string{"TMPDIR=" + t.TempDir()}, "test", "kvraft", "-lab", dir, "-keep", s.keep,
		"-run", "^Test("+strings.Join(tests, "|")+")", "-virtual", "-seed", "1", "-count", "3", "-trace", "off", "-json", "-"))
	var document passes.Document
	if err := json.Unmarshal([]byte(out), &document); err != nil || len(document.Tests) < 2*len(tests) {
		t.Fatalf("%v\n%s%s", err, out, words)
	}
	for _, test := range document.Tests {
		if strings.Contains(test.Test, withBug) != (test.Failed > 0) {
			t.Errorf("%s has failed %d of %d runs", test.Test, test.Failed, test.Runs)
		}
	}
}

func TestPartitionedLeaderExposesBugsOfAService(t *testing.T) {
	plantedServices["2023"].check(t, "OnePartition3A")
}

func TestPontoonHidesNoPlantedBugOfAService(t *testing.T) {
	builds(t)
	for year, service := range plantedServices {
		t.Run(year, func(t *testing.T) {
			service.check(t, slices.Compact(slices.Sorted(maps.Values(service.detects)))...)
		})
	}
}
