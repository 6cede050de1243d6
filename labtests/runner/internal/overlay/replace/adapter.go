package replace

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"go/format"
	"path"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

//go:embed templates/util.go.tmpl
var utilText string

//go:embed templates/*.go.tmpl
var templateFiles embed.FS

// templates are by the names of their files. Those of a package that stands above Raft
// begin with labrun's name for it: kvraft1_server.go.tmpl is server.go of package kvraft
// since 2025, and rsm.go.tmpl is all of package rsm; mixed.go.tmpl is a part of shardkv1.go.tmpl.
var templates = template.Must(template.ParseFS(templateFiles, "templates/*.go.tmpl"))

// shape is what differs between the years' adapters.
type shape struct {
	Package    string
	Imports    []string // as in a file, of the tree's packages
	Lab        string   // likewise, of the package that stands behind the harness
	Plugin     string   // the shared library that this package loads, if it loads one
	Codec      string   // the package of NewEncoder and NewDecoder
	ApplyMsg   string   // the message type
	Fields     []member // of that
	Methods    []member // of Raft, beyond those of all years
	RaftFields []member // exported fields of Raft, with values in terms of Make's arguments
	EmbedsAPI  bool     // Raft embeds a nil raftapi.Raft, because labrun does not know all methods of that
	Result     string   // what Make returns
	Persister  string   // the type of Make's persister; empty if it has none
	Disk       string   // an expression that adapts the persister to package lab; empty if it fits
	Parameters string   // of Make
	Me         string   // an expression for the server's index, of type int
	OneProcess bool     // all servers are in the process of the tests

	Start, GetState, Snapshot member
	DeclaresMessage           bool

	KeepSnapshot    bool // a crash may lose the snapshot
	CloseOnKill     bool
	PersisterCopies bool

	DefinesSnapshots   bool   // the lab has an interface for snapshots, and its service reads the saved one itself
	FreeSnapshots      bool   // the lab does not say how Raft hands a snapshot to the service
	SnapshotAsCommand  bool   // in a message without CommandValid
	SnapshotFirst      bool   // after a restart
	IgnoresSnapshots   string // the place in the service, as package lab wants it
	NeverReadsSnapshot string // likewise
}

// site is what a template of a service is told: all that is known of the tree, and which
// packages stay its own.
type site struct {
	*labtree.Tree
	keep []string
}

// Keeps reports whether a package since 2025 stays the tree's own.
func (s site) Keeps(name string) bool {
	return slices.ContainsFunc(s.keep, func(kept string) bool { return strings.TrimSuffix(kept, "1") == name })
}

// Import is how a file imports a package of the lab, which is named by its directory, or as
// in package labtree's table. The file knows it by the last part of that, without a 1.
func (s site) Import(name string) string {
	dir := s.Directory(name)
	known := strings.TrimSuffix(path.Base(name), "1")
	if known == path.Base(dir) {
		return importOf(s.Tree, dir)
	}
	return known + " " + importOf(s.Tree, dir)
}

// importOf is how a tree imports one of its own packages.
func importOf(tree *labtree.Tree, dir string) string {
	if tree.Import == "" {
		return strconv.Quote(dir)
	}
	return strconv.Quote(tree.Import + "/" + dir)
}

func shapeOf(tree *labtree.Tree) shape {
	in := func(dir string) string { return importOf(tree, dir) }
	labrpc := site{Tree: tree}.Import("labrpc")
	s := shape{
		Package: tree.RaftPackage(), Imports: []string{in("labgob"), labrpc},
		Codec: "labgob", Result: "*Raft",
		Start:           member{Type: "(command interface{}) (int, int, bool)", Value: "return rf.node().Start(command)"},
		GetState:        member{Type: "() (int, bool)", Value: "return rf.node().GetState()"},
		Snapshot:        member{Type: "(index int, snapshot []byte)", Value: "rf.node().Snapshot(index, snapshot)"},
		OneProcess:      !tree.Processes(),
		PersisterCopies: tree.PersisterCopies(),
		KeepSnapshot:    tree.LosesSnapshot, FreeSnapshots: tree.Year < 2021 && !tree.OldMessage,
		DefinesSnapshots: tree.Year >= 2021,
	}
	message, raft := "CommandValid Command CommandIndex SnapshotValid Snapshot SnapshotTerm SnapshotIndex", ""
	if tree.OldMessage {
		message = "Index Command UseSnapshot Snapshot"
	}
	if tree.CondInstall {
		raft = "CondInstallSnapshot"
	}
	if tree.Gob {
		s.Codec = "gob"
		s.Imports = []string{`"encoding/gob"`, labrpc}
	}
	if tree.Year >= 2025 {
		s.ApplyMsg, s.DeclaresMessage = "ApplyMsg", true
		if tree.RaftAPI {
			s.Imports = append(s.Imports, in("raftapi"))
			s.ApplyMsg, s.Result, s.DeclaresMessage = "raftapi.ApplyMsg", "raftapi.Raft", false
		}
		s.Imports = append(s.Imports, "tester "+in(tree.Directory("tester1")))
		s.Persister = "*tester.Persister"
		s.CloseOnKill = true
		raft = "PersistBytes"
	}
	s.Fields = membersOf(fields, strings.Fields(message+" "+strings.Join(tree.MoreFields, " ")))
	s.Methods = membersOf(methods, strings.Fields(raft))
	if tree.Year < 2025 {
		s.useDeclaredTypes(tree)
	}
	s.declareMake(tree)
	return s
}

// adapter returns the raft.go that puts a package, such as Pontoon's lab, behind a
// tree's harness, with what a kept service wishes. How the persister is written to is
// no part of it: package lab looks at what methods the harness's Persister has.
func (r Raft) adapter(tree *labtree.Tree, wishes []wish) (string, error) {
	return r.adapterOf(shapeOf(tree), tree, wishes)
}

func (r Raft) adapterOf(s shape, tree *labtree.Tree, wishes []wish) (string, error) {
	s.PersisterCopies = s.PersisterCopies && !r.onDisk
	s.Lab, s.Plugin = strconv.Quote(r.lab()), r.plugin
	if r.lab() != labPackage {
		s.Lab = "lab " + s.Lab
	}
	if tree.Year >= 2025 {
		s.implementRaftAPI(tree, r, readOwnRaft(tree), wishes)
	}
	if len(wishes) > 0 {
		if err := s.grant(wishes, r, readOwnRaft(tree)); err != nil {
			return "", err
		}
	}
	if tree.WantsSnapshot && tree.OfRaft() && r.IsPontoon() {
		s.SnapshotFirst = true
	}
	if s.SnapshotFirst && r.plugin != "" {
		return "", fmt.Errorf("-keep: the service expects its saved snapshot on applyCh after a restart, which %s does not deliver: "+
			"read it with persister.ReadSnapshot, as the lab asks", r.Label())
	}
	return execute("adapter.go.tmpl", s)
}

// standIns returns the files of Pontoon's that stand in for the student's in the package
// to test.
func standIns(tree *labtree.Tree, keep []string) (map[string]string, error) {
	texts := map[string]string{}
	for _, t := range templates.Templates() {
		id, file, _ := strings.Cut(strings.TrimSuffix(t.Name(), ".go.tmpl"), "_")
		if id != tree.Name() {
			continue
		}
		text, err := execute(t.Name(), site{tree, keep})
		if err != nil {
			return nil, err
		}
		texts[cmp.Or(file, strings.TrimSuffix(tree.Student()[0], ".go"))+".go"] = text
	}
	if len(texts) == 0 {
		return nil, fmt.Errorf("Pontoon has no %s yet: run the checkout's own with -keep %s, or all of it with -impl own", tree.Name(), tree.Name())
	}
	return texts, nil
}

func execute(name string, data any) (string, error) {
	var text bytes.Buffer
	if err := templates.ExecuteTemplate(&text, name, data); err != nil {
		return "", err
	}
	own, err := rewrite.PrefixImports(text.String())
	if err != nil {
		return "", err
	}
	formatted, err := format.Source([]byte(own))
	return string(formatted), err
}
