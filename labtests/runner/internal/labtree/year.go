package labtree

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// savers are the methods by which persisters save state and snapshot, the best
// first. With the last one alone there are no snapshots.
var savers = []string{"Save", "SaveStateAndSnapshot", "SaveSnapshot", "SaveRaftState"}

// messageFields are fields of an ApplyMsg, without those whose names are common.
var messageFields = []string{"CommandValid", "CommandIndex", "CommandTerm", "SnapshotValid", "SnapshotTerm", "SnapshotIndex", "UseSnapshot"}

// recognise reads what there is to know of a tree whose harness is raft/config.go.
func (t *Tree) recognise(h *harness) error {
	labrpc := h.labrpc()
	if labrpc == "" {
		return fmt.Errorf("%s does not import labrpc: restore this file, it is a part of the lab that labrun needs unchanged", t.file("config.go"))
	}
	saver := slices.IndexFunc(savers, func(name string) bool { return h.persister[name] })
	if saver < 0 {
		return fmt.Errorf("%s has neither Save nor SaveStateAndSnapshot: restore this file, it is a part of the lab that labrun needs unchanged", t.file("persister.go"))
	}
	t.Save = savers[saver]
	t.Gob = !isDir(filepath.Join(t.Src, "labgob"))
	t.OldMessage = h.selectors["UseSnapshot"] && !h.selectors["CommandValid"]
	for _, name := range messageFields {
		if h.selectors[name] {
			t.MoreFields = append(t.MoreFields, name)
		}
	}
	t.CondInstall = h.selectors["CondInstallSnapshot"]
	t.LosesSnapshot = h.losesSnapshot()

	if err := t.readLayout(labrpc, "1.15"); err != nil {
		return err
	}
	t.Year = t.yearOf(h)
	return nil
}

// yearOf tells the year by config.go and the names of the tests.
func (t *Tree) yearOf(h *harness) int {
	switch {
	case t.OldMessage:
		return 2017
	case t.Digit == '3' && t.Layout == Modules && h.functions["ingestSnap"]:
		return 2024 // even if a student has added a call of CondInstallSnapshot
	case t.CondInstall && !h.functions["ingestSnap"]:
		return 2021 // the harness was rewritten in the spring of 2022
	case t.CondInstall:
		return 2022
	case t.Layout == GOPATH:
		return 2018
	case t.Layout == Relative || !h.selectors["SnapshotValid"]:
		// The harness of 2020 knows no snapshots; its trees that have been given
		// a module are still trees of 2020.
		return 2020
	case t.Digit == '2':
		return 2023
	}
	return 2024
}

// losesSnapshot reports whether a server that crashes may find its state again and
// not its snapshot. The harness of early 2021 saves the state alone for it.
func (h *harness) losesSnapshot() bool {
	for _, saver := range savers[:len(savers)-1] {
		if h.selectors[saver] {
			return false
		}
	}
	return h.selectors["SnapshotValid"] && h.selectors["SaveRaftState"] || h.selectors["CondInstallSnapshot"] && !h.functions["ingestSnap"]
}

// recognise2025 handles the trees whose harness is a package of its own. A later year counts
// as 2026 if its servers are processes, and as 2025 otherwise.
func (t *Tree) recognise2025() error {
	labrpc := (&harness{imports: importsOf(parseDir(t.Raft))}).labrpc()
	t.Import = prefix(labrpc)
	t.Year, t.Harness = 2025, []string{"server.go", "test.go", "raft_test.go"}
	if t.readTester() {
		t.Year, t.Harness = 2026, []string{"server.go", "proxy.go", "test.go", "raft_test.go"}
	}
	if byUse := t.harnessByUse(); byUse != nil {
		// If usual files are missing, others have taken their place.
		usual := slices.DeleteFunc(slices.Clone(t.Harness), func(name string) bool { return !isFile(t.file(name)) })
		others := slices.DeleteFunc(byUse, func(name string) bool { return slices.Contains(usual, name) })
		if len(usual) < len(t.Harness) && len(others) > 0 {
			t.Harness = append(usual, others...)
			slices.SortStableFunc(t.Harness, func(a, b string) int { return cmp.Compare(strings.Count(a, "_test.go"), strings.Count(b, "_test.go")) })
		}
	}
	t.RaftHarness = t.Harness
	h := &harness{}
	for _, name := range t.Harness {
		file, err := t.parse(name)
		if err != nil {
			return err
		}
		h.addImports(file)
	}
	if h.labrpc() == "" {
		return fmt.Errorf("no harness file in %s imports labrpc: restore %s, they are a part of the lab that labrun needs unchanged", t.Raft, strings.Join(t.Harness, ", "))
	}
	if err := t.readLayout(h.labrpc(), "1.22"); err != nil {
		return err
	}
	return t.readTests()
}

// labrpc returns the path by which the harness imports labrpc, or "".
func (h *harness) labrpc() string {
	for _, path := range h.imports {
		if path == "labrpc" || strings.HasSuffix(path, "/labrpc") {
			return path
		}
	}
	return ""
}

// prefix is what stands before /labrpc.
func prefix(labrpc string) string {
	return strings.TrimSuffix(strings.TrimSuffix(labrpc, "labrpc"), "/")
}
