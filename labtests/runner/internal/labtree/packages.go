package labtree

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Package is a package, beside raft, that the course has its students write.
type Package struct {
	Name        string // labrun's own name for it, with which its templates begin
	First, Last int    // years
	Dir         string // below src
	Lab         int    // the lab's number since 2024; until 2023 there was no second lab, and raft was that
	Part        string // the part that the tests are in whose names tell none; "-" if there are no tests
	Student     string // the student's files. A template for the whole package stands in for the first
	Harness     string // the lab's own files, only for a lab without servers
	Daemons     string // since 2026: the programs in main whose processes are its tests' servers; empty: that of its name
}

// packages are told apart by their shape, that until 2024 or that since 2025, and by
// whether the checkout has the directory: checkouts mix the files of several years.
var packages = []Package{
	{Name: "mapreduce", First: 2017, Last: 2018, Dir: "mapreduce", Lab: 1, Student: "schedule.go common_map.go common_reduce.go",
		Harness: "common.go common_rpc.go master.go master_rpc.go master_splitmerge.go worker.go test_test.go"},
	{Name: "mr", First: 2020, Last: 2026, Dir: "mr", Lab: 1, Student: "coordinator.go rpc.go worker.go master.go"},
	{Name: "kvsrv", First: 2024, Last: 2024, Dir: "kvsrv", Lab: 2, Student: "server.go client.go common.go"},
	{Name: "kvraft", First: 2017, Last: 2024, Dir: "kvraft", Lab: 4, Student: "server.go client.go common.go"},
	{Name: "shardctrler", First: 2017, Last: 2020, Dir: "shardmaster", Lab: 5, Part: "A", Student: "server.go client.go common.go"},
	{Name: "shardctrler", First: 2021, Last: 2024, Dir: "shardctrler", Lab: 5, Part: "A", Student: "server.go client.go common.go"},
	{Name: "shardkv", First: 2017, Last: 2024, Dir: "shardkv", Lab: 5, Part: "B", Student: "server.go client.go common.go"},

	{Name: "kvsrv1", First: 2025, Last: 2026, Dir: "kvsrv1", Lab: 2, Student: "server.go client.go"},
	{Name: "lock", First: 2025, Last: 2026, Dir: "kvsrv1/lock", Lab: 2, Student: "lock.go", Daemons: "kvsrv1d"},
	{Name: "kvraft1", First: 2025, Last: 2026, Dir: "kvraft1", Lab: 4, Student: "server.go client.go"},
	{Name: "rsm", First: 2025, Last: 2026, Dir: "kvraft1/rsm", Lab: 4, Student: "rsm.go"},
	{Name: "shardkv1", First: 2025, Last: 2026, Dir: "shardkv1", Lab: 5, Student: "client.go", Daemons: "shardgrp1d kvsrv1d"},
	{Name: "shardctrler1", First: 2025, Last: 2026, Dir: "shardkv1/shardctrler", Lab: 5, Part: "-", Student: "shardctrler.go"},
	{Name: "shardgrp", First: 2025, Last: 2026, Dir: "shardkv1/shardgrp", Lab: 5, Part: "-", Student: "server.go client.go"},
}

// is reports whether a user means the package, by its name, its directory's, or either
// without the 1 that many have since 2025.
func (p *Package) is(name string) bool {
	if name == AllKV {
		name = "kvraft"
	}
	if p.Lab == 1 {
		return name == "mr" || name == "mapreduce" // the name changed in 2020
	}
	plain := strings.TrimSuffix(name, "1")
	return plain == strings.TrimSuffix(p.Name, "1") || plain == strings.TrimSuffix(filepath.Base(p.Dir), "1")
}

// NameOfDirectory returns the name of a package for its directory in any year's checkout, such as rsm
// for kvraft1/rsm or ./src/kvraft1/rsm/. It returns any other text unchanged.
func NameOfDirectory(text string) string {
	dir := strings.TrimPrefix(filepath.Clean(text), "src/")
	isRaft := dir == "raft" || dir == "raft1"
	if isRaft || slices.ContainsFunc(packages, func(p Package) bool { return p.Dir == dir }) {
		return filepath.Base(dir)
	}
	return text
}

// AllKV is a name for package kvraft as a part.
const AllKV = "kv"

// known are the packages of the year's shape, whether the checkout has them or not.
func (t *Tree) known() []*Package {
	if t.second {
		return nil
	}
	var all []*Package
	for i, p := range packages {
		if t.Year < 2025 && p.First < 2025 || t.Year >= 2025 && p.Last >= 2025 {
			all = append(all, &packages[i])
		}
	}
	return all
}

// has reports whether the checkout has the package: a directory may hold others alone.
func (t *Tree) has(p *Package) bool {
	files, err := GoFiles(filepath.Join(t.Src, p.Dir))
	return err == nil && len(files) > 0
}

// Named reports whether the package to test is what a user calls so.
func (t *Tree) Named(name string) bool {
	return t.entry == nil && (name == "raft" || name == "raft1") || t.entry != nil && t.entry.is(name)
}

// CheckPackage returns an error unless a user calls one of the checkout's packages beside raft so.
func (t *Tree) CheckPackage(name string) error {
	var names []string
	for _, p := range t.known() {
		if !t.has(p) {
			continue
		}
		if p.is(name) {
			return nil
		}
		names = append(names, filepath.Base(p.Dir))
	}
	return fmt.Errorf("this checkout has no such package above Raft: it has %s", cmp.Or(strings.Join(names, ", "), "none"))
}

// For returns the tree for each package that a part belongs to, one or more: part 5A
// of 2024 is in two. A package's name is all of its tests, the number of a lab is all of that
// lab's. A name that fits Raft too is Raft's: 3A is Raft in 2024, and the key/value
// lab before.
func (t *Tree) For(part string) ([]*Tree, error) {
	if _, err := t.Part(part); part == "" || err == nil {
		return []*Tree{t}, nil
	}
	var found []*Tree
	var failed error
	for _, p := range t.known() {
		named := p.is(part)
		if !named && !strings.HasPrefix(part, string(t.number(p))) || !t.has(p) {
			continue
		}
		at, err := t.at(p)
		if err == nil && at.Tests == nil && !at.MapReduce() && named {
			err = fmt.Errorf("package %s has no tests of its own, but the tests of package shardkv1 use it: run labrun test shardkv, with -keep %s to test yours", at.Package, at.Package)
		}
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		if _, err := at.Part(part); err == nil && p.Part != "-" {
			found = append(found, at)
		}
	}
	if found == nil && failed != nil {
		return nil, failed
	}
	if found == nil {
		return nil, fmt.Errorf("this %d checkout has no part %s: it has %s", t.Year, part, t.parts())
	}
	return found, nil
}

// number is that of a package's lab in this tree.
func (t *Tree) number(p *Package) byte {
	if p.Lab > 2 {
		return byte(p.Lab) - 3 + cmp.Or(t.raftDigit, t.Digit)
	}
	return '0' + byte(p.Lab)
}

// parts lists what there is to test, in clauses.
func (t *Tree) parts() string {
	all := []string{strings.Join(t.Parts(), ", ") + " (package raft)"}
	for _, name := range t.Packages() {
		if found, err := t.For(name); err == nil {
			all = append(all, fmt.Sprintf("%s (package %s)", strings.Join(found[0].Parts(), ", "), filepath.Base(found[0].Dir)))
		}
	}
	return strings.Join(all, "; ")
}

// Packages are the names of all packages beside raft with tests that the checkout has.
func (t *Tree) Packages() []string {
	var names []string
	for _, p := range t.known() {
		if t.has(p) && p.Part != "-" {
			names = append(names, p.Name)
		}
	}
	return names
}

// Services returns the trees of the checkout's packages other than Raft and MapReduce.
// It leaves out packages whose harness is missing.
func (t *Tree) Services() []*Tree {
	var all []*Tree
	for _, p := range t.known() {
		if p.Lab == 1 || !t.has(p) {
			continue
		}
		if at, err := t.at(p); err == nil {
			all = append(all, at)
		}
	}
	return all
}

// Dirs returns the directories of the checkout's packages that students write.
func (t *Tree) Dirs() []string {
	dirs := []string{t.Raft}
	for _, p := range t.known() {
		if t.has(p) {
			dirs = append(dirs, filepath.Join(t.Src, p.Dir))
		}
	}
	return dirs
}

// AllDaemons returns the names of all server programs: those in main, and those that the tests start from elsewhere.
func (t *Tree) AllDaemons() []string {
	names, _ := GoFiles(filepath.Join(t.Src, "main"))
	var all []string
	for _, name := range names {
		if t.Processes() && strings.HasSuffix(name, "1d.go") {
			all = append(all, strings.TrimSuffix(name, ".go"))
		}
	}
	if t.Processes() {
		for _, dir := range t.Dirs() {
			if filepath.Base(dir) != "mr" { // its programs have no Raft
				all = append(all, t.namedPrograms(dir)...)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// Imported returns the tree for a package of the course's students that a file of this
// tree imports by this path; nil if it is none of them.
func (t *Tree) Imported(path string) (*Tree, error) {
	dir := strings.TrimPrefix(path, t.Import+"/")
	if dir == t.RaftDir() {
		raft := *t
		raft.Dir, raft.Package, raft.Harness, raft.Tests, raft.entry = t.Raft, t.RaftPackage(), t.RaftHarness, nil, nil
		return &raft, nil
	}
	for _, p := range t.known() {
		if p.Dir == dir && t.has(p) {
			return t.at(p)
		}
	}
	return nil, nil
}

// Students reports whether the package in a directory is one that students write.
func (t *Tree) Students(dir string) bool {
	return dir == t.Raft || slices.ContainsFunc(t.known(), func(p *Package) bool { return dir == filepath.Join(t.Src, p.Dir) })
}

// Directory is where, below src, the checkout has the package of this name, such as
// shardmaster for shardctrler; the name itself if it has none.
func (t *Tree) Directory(name string) string {
	for _, p := range t.known() {
		if p.Name == name && t.has(p) {
			return p.Dir
		}
	}
	return cmp.Or(t.moved[name], name)
}

// Holds returns the name of the package in whose directory dir is; "" if it is in none's.
func (t *Tree) Holds(dir string) string {
	name, longest := "", 0
	for _, p := range t.known() {
		if Within(filepath.Join(t.Src, p.Dir), dir) && len(p.Dir) > longest {
			name, longest = p.Name, len(p.Dir)
		}
	}
	return name
}

// at returns the same checkout with another package to test.
func (t *Tree) at(p *Package) (*Tree, error) {
	of := *t
	err := of.read(p)
	if err != nil && t.lenient && !of.MapReduce() {
		if err = of.readAnyPackage(parseDir(of.Dir), err); err == nil {
			of.nameParts()
			of.Digit = cmp.Or(digitOf(of.Tests), t.number(p))
			of.numberTests()
		}
	}
	if err == nil && t.Layout == Modules && isFile(of.file("go.mod")) {
		err = of.readModule(of.Dir)
	}
	if err != nil {
		return nil, err
	}
	return &of, nil
}

// read makes p the package to test.
func (t *Tree) read(p *Package) error {
	t.entry, t.raftDigit, t.Dir, t.Tests = p, cmp.Or(t.raftDigit, t.Digit), realDir(filepath.Join(t.Src, p.Dir)), nil
	t.Package, t.Harness = strings.TrimSuffix(filepath.Base(p.Dir), "1"), strings.Fields(p.Harness)
	if p.Last < 2025 && !t.MapReduce() {
		h, err := t.findHarness(serviceSolution)
		if err != nil {
			return err
		}
		for _, name := range servers {
			if h.uses(name) {
				t.Server = name
			}
		}
		return t.adopt(h)
	}
	if p.Part == "-" || t.MapReduce() {
		t.Digit = t.number(p)
	}
	switch {
	case p.Part == "-":
		return nil
	case t.MapReduce():
		return t.mapReduceTests()
	}
	return t.readTests()
}

// servers are the types of which a harness until 2024 makes its servers.
var servers = []string{"RaftKV", "KVServer", "ShardMaster", "ShardCtrler", "ShardKV"}

// OfRaft reports whether the package to test is raft.
func (t *Tree) OfRaft() bool { return t.entry == nil }

// NeedsRaft reports whether the package to test is a service on top of Raft.
func (t *Tree) NeedsRaft() bool { return t.entry != nil && t.entry.Lab > 3 }

// MapReduce reports whether the package to test is that of the first lab.
func (t *Tree) MapReduce() bool { return t.entry != nil && t.entry.Lab == 1 }

// Name is labrun's own for the package to test.
func (t *Tree) Name() string {
	if t.entry == nil {
		return "raft"
	}
	return t.entry.Name
}

// Student returns the files of the package to test that the lab asks its students for.
func (t *Tree) Student() []string { return strings.Fields(t.entry.Student) }

// nameParts gives the tests whose names tell no part the one that the year has for
// them. The second lab is one part, and the key/value lab of 2017 has those about
// snapshots in its second.
func (t *Tree) nameParts() {
	named := slices.ContainsFunc(t.Tests, func(test Test) bool {
		return partSuffix.MatchString(test.Name) && (t.Harness == nil || slices.Contains(t.Harness, test.File))
	})
	for i := range t.Tests {
		test, rest := &t.Tests[i], t.entry.Part
		if t.entry.Name == "kvraft" && !named {
			rest = "A"
			if strings.Contains(test.Name, "Snapshot") {
				rest = "B"
			}
		}
		if !partSuffix.MatchString(test.Name) && (rest != "" || t.entry.Lab == 2) && !strings.HasPrefix(test.Name, "TestHarness") {
			test.Part = string(t.number(t.entry)) + rest
		}
	}
}

// GoFiles returns the names of a directory's Go files that are no hidden ones.
func GoFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		name := entry.Name()
		if strings.HasSuffix(name, ".go") && !strings.ContainsAny(name[:1], "._") && !entry.IsDir() {
			names = append(names, name)
		}
	}
	return names, nil
}
