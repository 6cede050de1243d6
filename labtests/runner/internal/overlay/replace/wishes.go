package replace

import (
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// member is a field of ApplyMsg or a method of Raft. Everybody names those that the lab
// does not ask for differently.
type member struct {
	Name  string // in the adapter
	Type  string // of the field, or the method's parameters and results
	Value string // of the field in terms of m, package lab's message, or the method's body

	names *regexp.Regexp
	// Only Pontoon has it, not the other Rafts that stand behind the same harness.
	pontoon bool
}

func named(names, typ, value string) member {
	return member{names: regexp.MustCompile("^(?:" + names + ")$"), Type: typ, Value: value}
}

func (m member) ofPontoon() member { m.pontoon = true; return m }

// provides reports whether r has what a member needs.
func (r Raft) provides(m member) bool {
	return !m.pontoon || r.IsPontoon()
}

// Of a message either the command's fields are set or the snapshot's.
var fields = []member{
	named("CommandValid", "bool", "m.CommandValid"),
	named("Command", "interface{}", "m.Command"),
	named("CommandIndex", "int", "m.CommandIndex"),
	named("SnapshotValid|(?:Use|Is|Has)Snapshot", "bool", "m.SnapshotValid"),
	named("Snapshot", "[]byte", "m.Snapshot"),
	named("SnapshotTerm", "int", "m.SnapshotTerm"),
	named("SnapshotIndex", "int", "m.SnapshotIndex"),
	named("Index", "int", "m.CommandIndex + m.SnapshotIndex"),
	named("(?:Command)?Term", "int", "m.CommandTerm + m.SnapshotTerm").ofPontoon(),
}

var ownIndex = named("(?i)(?:get|read)?(?:(?:my|own|self|server|peer|node|raft)?id|(?:my|own|self|server|peer|node)index|me)|whoami", "() int", "return rf.me")

var snapshotIndex = named("(?i)(?:get|read)?(?:last|latest|current)?(?:snap(?:shot)?(?:last)?(?:included?)?|included?|compacted)(?:index|idx)|compactedupto", "() int", "return rf.node().SnapshotIndex()").ofPontoon()

var methods = []member{
	named("CondInstallSnapshot", "(term int, index int, snapshot []byte) bool", "return rf.node().CondInstallSnapshot(term, index, snapshot)"),
	named("(?i)(?:get|read)?(?:current)?(?:raft|persist(?:er|ed|ent)?|state|log)+(?:size|bytes)", "() int", "return rf.node().PersistBytes()"),
	named("(?i)(?:get|read)?(?:current|cur|raft)?term", "() int", "term, _ := rf.GetState(); return term"),
	ownIndex,
	named("(?i)(?:is|am|ami)leader", "() bool", "_, leads := rf.GetState(); return leads"),
	named("(?i)(?:has|contains)(?:log|logs|entry|entries)?(?:in|of)?(?:the)?(?:cur|current|this)term(?:log|logs|entry|entries)?", "() bool", "return rf.node().HasEntryOfTerm()").ofPontoon(),
	named("(?i)(?:get)?(?:current)?leader(?:id)?", "() int", "return rf.node().Leader()").ofPontoon(),
	snapshotIndex,
	named("(?i)(?:is|was)?(?:killed|dead)", "() bool", "return rf.node().Killed()").ofPontoon(),
}

// memberOf returns the member of that name.
func memberOf(all []member, name string) (member, bool) {
	i := slices.IndexFunc(all, func(m member) bool { return m.names.MatchString(name) })
	if i < 0 {
		return member{}, false
	}
	found := all[i]
	found.Name = name
	return found, true
}

// membersOf finds the members with these names, each once. They are there.
func membersOf(all []member, names []string) []member {
	var found []member
	for _, name := range names {
		if m, _ := memberOf(all, name); !has(found, name) {
			found = append(found, m)
		}
	}
	return found
}

func has(all []member, name string) bool {
	return slices.ContainsFunc(all, func(m member) bool { return m.Name == name })
}

// wish is what a kept service uses of Raft: a field of ApplyMsg, a member of Raft, or
// the persister's ReadSnapshot.
type wish struct {
	field, called bool
	name          string
	at            string // the first place, such as server.go:52
	commandOnly   bool   // every use is in code that only messages with CommandValid reach
}

// parsed adds this package's analyses to a parsed package.
type parsed struct{ *rewrite.Parsed }

func parse(f *rewrite.Files) *parsed { return &parsed{f.Parse()} }

// wishes are what the files of a package that are no tests use of Raft.
func (p *parsed) wishes() []wish {
	var all []wish
	commandOnly := p.commandOnly()
	for _, file := range p.Names() {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		called := map[ast.Expr]bool{}
		ast.Inspect(p.Syntax[file], func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				called[call.Fun] = true
			}
			selector, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			t := p.Info.TypeOf(selector.X)
			w := wish{
				field: ofRaft(t, "ApplyMsg"), called: called[selector], name: selector.Sel.Name,
				at: fmt.Sprint(file, ":", p.Set.Position(selector.Sel.Pos()).Line), commandOnly: commandOnly.contain(selector.Pos()),
			}
			readsSnapshot := w.name == readSnapshot && !p.implements(selector.Sel) && !p.IsHarness(file)
			if !w.field && !ofRaft(t, "Raft") && !p.embedsRaft(t, w.name) && !readsSnapshot {
				return true
			}
			if i := slices.IndexFunc(all, func(old wish) bool { return old.field == w.field && old.name == w.name }); i >= 0 {
				all[i].commandOnly = all[i].commandOnly && w.commandOnly
			} else {
				all = append(all, w)
			}
			return true
		})
	}
	return all
}

func ofRaft(t types.Type, name string) bool {
	return rewrite.IsNamed(t, "raft", name) || rewrite.IsNamed(t, "raftapi", name)
}

// embedsRaft tells whether t has a method because it embeds Raft. What else it embeds is not
// known here, so that is said of the usual names alone.
func (p *parsed) embedsRaft(t types.Type, method string) bool {
	if _, usual := memberOf(methods, method); !usual || !p.declares(t) {
		return false
	}
	if found, _, _ := types.LookupFieldOrMethod(t, true, p.Pkg, method); found != nil {
		return false
	}
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	body, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < body.NumFields(); i++ {
		if f := body.Field(i); f.Embedded() && (ofRaft(f.Type(), "Raft") || p.embedsRaft(f.Type(), method)) {
			return true
		}
	}
	return false
}

// implements reports whether the package has the body of a method.
func (p *parsed) implements(method *ast.Ident) bool {
	fn, ok := p.Info.Uses[method].(*types.Func)
	return ok && fn.Pkg() == p.Pkg && !types.IsInterface(fn.Signature().Recv().Type())
}

// declares tells whether t, or what it points to, is a type of the package.
func (p *parsed) declares(t types.Type) bool {
	if t == nil {
		return false
	}
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	named, ok := types.Unalias(t).(*types.Named)
	return ok && named.Obj().Pkg() == p.Pkg
}

// of returns what the package's files name of another package, each once.
func (p *parsed) of(path string) []string {
	var all []string
	for _, name := range p.Names() {
		ast.Inspect(p.Syntax[name], func(n ast.Node) bool {
			selector, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if ident, ok := selector.X.(*ast.Ident); ok {
				pkg, ok := p.Info.Uses[ident].(*types.PkgName)
				if ok && pkg.Imported().Path() == path && !slices.Contains(all, selector.Sel.Name) {
					all = append(all, selector.Sel.Name)
				}
			}
			return true
		})
	}
	return all
}

// grant puts into an adapter what a service uses beyond the year's interface.
func (s *shape) grant(wishes []wish, raft Raft, own ownRaft) error {
	if missing := s.addMembers(wishes, raft, own); missing != nil && !raft.partial {
		return errors.New("-keep: the service uses " + strings.Join(missing, ", ") + ", which " + raft.Label() + " does not have: leave out -keep, or run it on your own Raft with -impl own")
	}
	s.handSnapshots(wishes, own)
	return nil
}

// addPersisterGetter adds a method if it is a getter for the persister, and reports whether it is one.
func (s *shape) addPersisterGetter(name string, own ownRaft) bool {
	const field = "pontoonPersister"
	if s.Persister == "" || !own.returnsPersister(name) {
		return false
	}
	if !has(s.RaftFields, field) {
		s.RaftFields = append(s.RaftFields, member{Name: field, Type: s.Persister, Value: "persister"})
	}
	s.Methods = append(s.Methods, member{Name: name, Type: "() " + s.Persister, Value: "return rf." + field})
	return true
}

// addMembers adds the wished fields and methods, and describes those that the Raft does not have.
func (s *shape) addMembers(wishes []wish, raft Raft, own ownRaft) (missing []string) {
	for _, w := range wishes {
		if w.name == readSnapshot || (!w.field && has(s.RaftFields, w.name)) {
			continue
		}
		if m, ok := own.raftField(w.name, s.Persister); ok && !w.field && !w.called {
			s.RaftFields = append(s.RaftFields, m)
			continue
		}
		have, all, find := &s.Methods, methods, own.method
		if w.field {
			have, all, find = &s.Fields, fields, own.field
		}
		if !w.field && slices.Contains(alwaysThere, w.name) || has(*have, w.name) {
			continue
		}
		if !w.field && w.called && s.addPersisterGetter(w.name, own) {
			continue
		}
		m, ok := memberOf(all, w.name)
		if !ok {
			m, ok = find(w.name)
		}
		if !ok || !raft.provides(m) || !w.field && !w.called {
			what := "Raft"
			if w.field {
				what = "ApplyMsg"
			}
			missing = append(missing, fmt.Sprintf("%s.%s (%s)", what, w.name, w.at))
			continue
		}
		*have = append(*have, m)
	}
	return missing
}

// handSnapshots decides how a service is handed snapshots.
func (s *shape) handSnapshots(wishes []wish, own ownRaft) {
	takes, looks := s.takesSnapshots(wishes), slices.IndexFunc(wishes, func(w wish) bool { return w.field })
	if takes && !s.takesSnapshots(slices.DeleteFunc(slices.Clone(wishes), func(w wish) bool { return w.commandOnly })) {
		// The service looks for a snapshot only in messages with CommandValid. That is
		// its own convention in the years without one, and a bug in the others.
		takes = s.FreeSnapshots
		if i := slices.IndexFunc(s.Fields, func(m member) bool { return m.Name == "CommandValid" }); i >= 0 && takes {
			s.Fields[i].Value = "true"
		}
	}
	s.SnapshotAsCommand = !takes && s.FreeSnapshots
	if i := slices.IndexFunc(s.Fields, func(m member) bool { return m.Name == "CommandIndex" }); i >= 0 && s.FreeSnapshots {
		s.Fields[i].Value = "m.CommandIndex + m.SnapshotIndex"
	}
	if looks >= 0 && !takes && !s.FreeSnapshots {
		s.IgnoresSnapshots = wishes[looks].at
	}
	switch {
	case slices.ContainsFunc(wishes, func(w wish) bool { return w.name == readSnapshot }):
	case !s.DefinesSnapshots:
		s.SnapshotFirst = takes || s.SnapshotAsCommand
	case takes && looks >= 0:
		s.NeverReadsSnapshot, s.SnapshotFirst = wishes[looks].at, own.readsSnapshot
	}
}

// readSnapshot is how a service gets its state back after a restart. One that does not call it relies on a Raft that
// delivers the snapshot first. Since 2021 the lab does not ask Raft for that, so the service has a bug unless the
// student's Raft can deliver it.
const readSnapshot = "ReadSnapshot"

// alwaysThere are the methods that every adapter has.
var alwaysThere = []string{"Start", "GetState", "Snapshot", "Kill", "Step"}

// takesSnapshots tells whether a service looks at what is of a snapshot in a message.
func (s *shape) takesSnapshots(wishes []wish) bool {
	return slices.ContainsFunc(wishes, func(w wish) bool {
		return w.field && slices.ContainsFunc(s.Fields, func(m member) bool {
			return m.Name == w.name && strings.Contains(m.Value, "Snapshot") && !strings.Contains(m.Value, "Command")
		})
	})
}
