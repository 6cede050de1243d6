// Package labtree recognises a checkout of MIT's distributed-systems labs
// (6.824 until 2022, 6.5840 since) by what its files contain. It only reads,
// and what it says depends on the directory alone.
package labtree

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
)

// Layout is how the packages of a tree find each other.
type Layout int

const (
	Modules  Layout = iota // go.mod, imports such as "6.5840/labrpc" (2021 and later)
	GOPATH                 // imports such as "labrpc" (2017, 2018)
	Relative               // imports such as "../labrpc" (2020)
)

// Tree is a recognised checkout. Paths are real paths: go's overlay matches
// names as text, so a path through a symbolic link would match nothing.
type Tree struct {
	Src    string // directory that holds labrpc, labgob and package raft
	Raft   string // directory of package raft
	Layout Layout
	Year   int // first year that has this harness and tests; its other files may be of other years

	Dir     string // directory of the package to test: Raft, or another's
	Package string // its name
	Origin  string // the user's directory, if Dir is a mirror's; else empty

	entry     *Package          // of the package to test; nil: raft
	moved     map[string]string // the directories of harness packages that have moved, by their usual names
	raftName  string            // of the package in Raft
	opened    string            // the directory that was given to Find
	raftDigit byte              // Digit of package raft, if that is not the package to test

	underlying map[string]string // of package raft's own names for integers, slices and channels
	persisters []string          // the types that have ReadRaftState

	// Modified says why the harness is not recognised; nil if it is. Then
	// the harness files are unknown, and only the checkout's own code can be tested.
	Modified error
	Attached bool // labrun attach has put Pontoon in place of the checkout's Raft
	lenient  bool // a modified harness is accepted
	second   bool // Raft is an additional Raft, which the other labs do not use

	GoPath string // only for GOPATH: the directory that has the checkout below its src; see LacksSrc

	// Only for Modules.
	WorkFile string // the checkout's own go.work; empty if it has none
	ModDir   string // directory of go.mod
	NoGoMod  bool   // there is none, where it should be
	Module   string // its module line
	GoLine   string // its go line; empty if there is none

	Harness     []string // the lab's own files of the package, which are never touched; nil if they are not known
	RaftHarness []string // those of package raft
	Import      string   // what stands before /labrpc in the harness's imports
	Digit       byte     // the lab's number in its test names: '2' of 2A to 2D, '3' since 2024
	Tests       []Test   // all tests of the package to test, in the order of their files

	// What a Raft or a service has to fit. Each is read from the declarations that
	// are about it, because public checkouts mix the files of several years.
	Make          []Parameter
	Arguments     []Argument // what the harness passes to Make
	Message       Message
	Persister     Persister // until 2024, if Make takes one
	Save          string    // the method by which a persister saves: the first of savers that it has
	Gob           bool      // there is no package labgob, only encoding/gob (2017)
	RaftAPI       bool      // the harness imports package raftapi (since February 2025)
	OldMessage    bool      // the harness reads UseSnapshot of an ApplyMsg, not CommandValid (2017)
	MoreFields    []string  // what else it reads of that
	CondInstall   bool      // the harness calls Raft.CondInstallSnapshot (2021, 2022)
	LosesSnapshot bool      // a crash may leave the state without its snapshot (early 2021)
	WantsSnapshot bool      // after a restart, the harness gets the saved snapshot only from applyCh
	ReadsEarly    bool      // Make can send on applyCh: the harness reads it already, or gives it a buffer
	Server        string    // until 2024: the type of the package's servers, such as KVServer
}

// Supported returns nil if labrun can run the tree, else an error that says
// what is in the way.
func (t *Tree) Supported() error {
	if t.Layout == GOPATH && strings.ContainsRune(t.GoPath, filepath.ListSeparator) {
		return fmt.Errorf("%s is the %d lab (%s), and GOPATH cannot name a directory with a %q in its path: rename or move it", t.Src, t.Year, t.style(), filepath.ListSeparator)
	}
	return nil
}

// LacksSrc reports whether the tree needs a GOPATH, but is not in a directory named src. GoPath is then empty.
func (t *Tree) LacksSrc() bool { return t.Layout == GOPATH && t.GoPath == "" }

// Processes reports whether every server of the tests is an operating system's
// process.
func (t *Tree) Processes() bool { return t.Year >= 2026 }

// style says by what a year is known.
func (t *Tree) style() string {
	switch {
	case t.Modified != nil:
		return "modified harness"
	case !t.Takes(Storage):
		return "no persister"
	case t.Year >= 2026:
		return "module " + t.Module + ", package raft1 with servers as processes"
	case t.Year == 2025:
		return "module " + t.Module + ", package raft1 with tester1 and raftapi"
	case t.Layout == GOPATH:
		return "GOPATH imports"
	case t.Layout == Relative:
		return "relative imports"
	case t.Year == 2020:
		return "module " + t.Module + ", no snapshots in its harness"
	case t.Year == 2021:
		// A checkout of early 2022 has the same files.
		return "module " + t.Module + ", CondInstallSnapshot, the harness until February 2022"
	case t.CondInstall:
		return "module " + t.Module + ", " + t.Save + " and CondInstallSnapshot"
	}
	return "module " + t.Module + ", Persister." + t.Save
}

// Describe says in one clause what the tree is.
func (t *Tree) Describe() string {
	tests := 0
	for _, test := range t.Tests {
		if t.inPart(test, "all") {
			tests++
		}
	}
	return fmt.Sprintf("%s is package %s of the %d lab (%s; %d tests, parts %s)",
		t.UserDir(), t.Package, t.Year, t.style(), tests, strings.Join(t.Parts(), " "))
}

// UserDir is the directory of the package to test in the user's checkout.
func (t *Tree) UserDir() string { return cmp.Or(t.Origin, t.Dir) }

// Edition names the version of the lab in a few words.
func (t *Tree) Edition() string {
	if t.Modified != nil {
		return "modified lab"
	}
	return fmt.Sprint(t.Year, " lab")
}

// file returns the path of a file of the package.
func (t *Tree) file(name string) string { return filepath.Join(t.Dir, name) }
