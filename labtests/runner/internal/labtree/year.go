package labtree

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// savers are the methods by which persisters save state and snapshot, the best
// first. With the last one alone there are no snapshots.
var savers = []string{"Save", "SaveStateAndSnapshot", "SaveSnapshot", "SaveRaftState"}

// messageFields are fields of an ApplyMsg, without those whose names are common.
var messageFields = []string{"CommandValid", "CommandIndex", "CommandTerm", "SnapshotValid", "SnapshotTerm", "SnapshotIndex", "UseSnapshot"}

// readStandard reads the harness of package raft, and what a Raft has to fit.
func (t *Tree) readStandard() error {
	t.readNetwork(networkOf(parseBuilt(t.Raft)))
	processes := t.readTester()
	h, err := t.findHarness(raftSolution)
	if err != nil {
		return err
	}
	labrpc := cmp.Or(networkOf(h.files), networkOf(h.reached))
	if labrpc == "" {
		return fmt.Errorf("the harness in %s does not import labrpc, and Pontoon has no other network for the labs", t.Raft)
	}
	t.readNetwork(labrpc)
	if t.hasTester(h) {
		err = t.recognise2025(h, labrpc, processes)
	} else {
		err = t.recognise(h, labrpc)
	}
	t.RaftHarness, t.raftName = t.Harness, t.Package
	if err == nil {
		t.readArguments(h)
	}
	return err
}

// hasTester reports whether the network and the persister come from a package of their own, as since 2025.
func (t *Tree) hasTester(h *harness) bool {
	return (h.imports("tester1") || h.imports("raftapi")) && !h.uses("MakePersister")
}

// recognise reads a tree whose harness is in package raft.
func (t *Tree) recognise(found *harness, labrpc string) error {
	h := namesIn(found.setUp())
	err := t.readMake(found)
	if err == nil && t.Takes(Storage) {
		err = t.readPersister(found)
	}
	if err == nil {
		err = t.adopt(found)
	}
	if err != nil {
		return err
	}
	t.Gob = !isDir(filepath.Join(t.Src, "labgob"))
	t.OldMessage = h.readsOldMessage()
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
	t.WantsSnapshot = t.Year >= 2023 && !h.functions["ingestSnap"] // a harness that has only renamed it tolerates the message
	return nil
}

// readsOldMessage reports whether the harness reads the ApplyMsg of 2017. Some courses have removed its UseSnapshot.
func (h *vocabulary) readsOldMessage() bool {
	readsIndex := h.selectors["Index"] && h.selectors["Command"] && !h.selectors["CommandIndex"]
	return !h.selectors["CommandValid"] && (h.selectors["UseSnapshot"] || readsIndex)
}

// yearOf tells the year by the harness and the names of the tests.
func (t *Tree) yearOf(h *vocabulary) int {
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
func (h *vocabulary) losesSnapshot() bool {
	for _, saver := range savers[:len(savers)-1] {
		if h.selectors[saver] {
			return false
		}
	}
	return h.selectors["SnapshotValid"] && h.selectors["SaveRaftState"] || h.selectors["CondInstallSnapshot"] && !h.functions["ingestSnap"]
}

// recognise2025 handles the trees whose harness is a package of its own. A later year counts
// as 2026 if its servers are processes, and as 2025 otherwise.
func (t *Tree) recognise2025(h *harness, labrpc string, processes bool) error {
	t.Year = 2025
	if processes {
		t.Year = 2026
	}
	t.RaftAPI = h.imports("raftapi")
	if !h.uses("Make") && !slices.ContainsFunc(h.files, sourceFile.holdsRaft) {
		return t.explainMissing(h, "has an incomplete harness: no file calls Make")
	}
	return cmp.Or(t.readMake(h), t.readLayout(labrpc, "1.22"), t.adopt(h))
}

// networkOf returns the path by which some files import labrpc, under any name, or "".
func networkOf(files []sourceFile) string {
	for _, imported := range importsOf(files) {
		if path.Base(imported) == "labrpc" {
			return imported
		}
	}
	for _, f := range files {
		if imported := f.importOf("MakeNetwork"); imported != "" {
			return imported
		}
	}
	return ""
}

// readNetwork divides labrpc's import path into the part that all of the lab's packages share, and its directory.
func (t *Tree) readNetwork(labrpc string) {
	elements := strings.Split(labrpc, "/")
	at := len(elements) - 1
	for i := at; i >= 0 && !strings.HasPrefix(elements[i], "."); i-- {
		if isDir(filepath.Join(t.Src, path.Join(elements[i:]...))) {
			at = i
			break
		}
	}
	t.Import, t.moved["labrpc"] = strings.Join(elements[:at], "/"), path.Join(elements[at:]...)
}
