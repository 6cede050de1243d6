package replace

import (
	"fmt"
	"go/ast"
	"regexp"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// ownRaft is what the student's own Raft has for a kept service. It tells what a name means
// that nobody else has: until 2020 the lab does not say how a service and Raft exchange snapshots.
type ownRaft struct {
	fields  map[string]string             // types of ApplyMsg's, by name
	state   map[string]string             // types of Raft's fields, by name
	methods map[string][]labtree.Variable // parameters of Raft's methods without results

	declarations map[string]*ast.FuncDecl // of all its methods

	readsSnapshot bool // the student's code reads the persister's snapshot
}

func readOwnRaft(tree *labtree.Tree) ownRaft {
	own := ownRaft{
		fields: map[string]string{}, state: map[string]string{},
		methods: map[string][]labtree.Variable{}, declarations: map[string]*ast.FuncDecl{},
	}
	structs := map[string]map[string]string{"ApplyMsg": own.fields, "Raft": own.state}
	f := &sorter{Files: &rewrite.Files{Dir: tree.Raft, Name: tree.RaftPackage(), Harness: tree.RaftHarness}}
	for _, l := range f.lenders(nil) { // a method of Raft may be in a harness file too
		ast.Inspect(l.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				if body, ok := n.Type.(*ast.StructType); ok && structs[n.Name.Name] != nil {
					for _, field := range labtree.Variables(body.Fields) {
						structs[n.Name.Name][field.Name] = field.Type
					}
				}
			case *ast.FuncDecl:
				if rewrite.ReceiverOf(n) == "Raft" {
					own.declarations[n.Name.Name] = n
				}
				if rewrite.ReceiverOf(n) == "Raft" || !f.IsHarness(l.set.File(n.Pos()).Name()) {
					own.readsSnapshot = own.readsSnapshot || selects(n, readSnapshot)
				}
				if rewrite.ReceiverOf(n) == "Raft" && n.Type.Results == nil {
					own.methods[n.Name.Name] = labtree.Variables(n.Type.Params)
				}
			}
			return true
		})
	}
	return own
}

// selects reports whether a function uses a field or method of that name.
func selects(fn *ast.FuncDecl, name string) bool {
	for n := range ast.Preorder(fn) {
		if selector, ok := n.(*ast.SelectorExpr); ok && selector.Sel.Name == name {
			return true
		}
	}
	return false
}

// field returns the field of ApplyMsg that fits a name and its type.
func (own ownRaft) field(name string) (member, bool) {
	standard, lower := "", strings.ToLower(name)
	switch t := own.fields[name]; {
	case t == "bool" && strings.Contains(lower, "snap"):
		standard = "SnapshotValid"
	case t == "[]byte":
		standard = "Snapshot"
	case t == "int" && strings.Contains(lower, "term"):
		standard = "Term"
	case t == "int" && strings.Contains(lower, "index"):
		standard = "Index"
	}
	m, ok := memberOf(fields, standard)
	m.Name = name
	return m, ok
}

// raftField returns a field of Raft that holds one of Make's arguments: the persister, or the server's index.
func (own ownRaft) raftField(name, persister string) (member, bool) {
	switch t := own.state[name]; {
	case isPersister(t) && persister != "":
		return member{Name: name, Type: persister, Value: "persister"}, true
	case t == "int" && ownIndex.names.MatchString(name):
		return member{Name: name, Type: t, Value: "me"}, true
	}
	return member{}, false
}

func isPersister(typ string) bool {
	return strings.HasPrefix(typ, "*") && strings.HasSuffix(typ, "Persister")
}

var persisterGetter = regexp.MustCompile(`(?i)^(get|read)?(raft)?persister$`)

// returnsPersister reports whether a method is a getter for the persister: by its declaration, or else by its name.
func (own ownRaft) returnsPersister(name string) bool {
	fn := own.declarations[name]
	if fn == nil {
		return persisterGetter.MatchString(name)
	}
	results := labtree.Variables(fn.Type.Results)
	return fn.Type.Params.NumFields() == 0 && len(results) == 1 && isPersister(results[0].Type)
}

// method returns the method of Raft that takes a snapshot and its index, in any order. It may
// also take the snapshot's term, which Pontoon knows already.
func (own ownRaft) method(name string) (member, bool) {
	params, index, snapshot := []string{}, "", ""
	for i, p := range own.methods[name] {
		param := fmt.Sprint("p", i)
		params = append(params, param+" "+p.Type)
		switch {
		case p.Type == "int" && strings.Contains(strings.ToLower(p.Name), "term"):
		case p.Type == "int" && index == "":
			index = param
		case p.Type == "[]byte" && snapshot == "":
			snapshot = param
		default:
			return member{}, false
		}
	}
	return member{Name: name, Type: "(" + strings.Join(params, ", ") + ")", Value: fmt.Sprintf("rf.node().Snapshot(%s, %s)", index, snapshot)}, index != "" && snapshot != ""
}
