package replace

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// The methods of this file take an adapter's shape from a checkout's declarations.

// declareMake gives Make the parameters that the harness passes.
func (s *shape) declareMake(tree *labtree.Tree) {
	var parameters []string
	for _, p := range tree.Make {
		typ := "interface{}"
		switch {
		case p.Role == labtree.Peers:
			typ = "[]*labrpc.ClientEnd"
		case p.Role == labtree.Me:
			typ = p.Type
			s.Me = convert("me", p.Type, "int")
		case p.Role == labtree.Storage:
			typ = s.Persister
		case p.Role == labtree.ApplyCh:
			typ = "chan " + s.ApplyMsg
		case strings.HasPrefix(p.Type, "..."):
			typ = "..." + typ
		}
		parameters = append(parameters, string(p.Role)+" "+typ)
	}
	s.Parameters = strings.Join(parameters, ", ")
}

// useDeclaredTypes sets the types of the messages and of the persister, until 2024.
func (s *shape) useDeclaredTypes(tree *labtree.Tree) {
	s.ApplyMsg, s.Persister, s.Disk = tree.Message.Name, tree.Persister.Name, adaptPersister(tree)
	s.Imports = append(s.Imports, tree.Message.Import, tree.Persister.Import)
	s.Imports = slices.DeleteFunc(s.Imports, func(spec string) bool { return spec == "" })
	if s.DeclaresMessage = tree.Message.Fields == nil; s.DeclaresMessage {
		return
	}
	s.Fields = nil
	for _, field := range tree.Message.Fields {
		if m, isKnown := memberOf(fields, field.Name); isKnown {
			s.Fields = append(s.Fields, m.as(field.Type))
		}
	}
}

// adaptPersister returns the value of shape.Disk.
func adaptPersister(tree *labtree.Tree) string {
	if !tree.Takes(labtree.Storage) {
		return "&pontoonDisk{}"
	}
	methods, saver := tree.Persister.Methods, tree.Save
	savesBoth := methods[saver].Params.NumFields() == 2
	hasUsualSaver := methods[saver].Results == nil && (savesBoth || saver != "Save")
	if hasUsualSaver && methods["ReadSnapshot"] != nil && methods["RaftStateSize"] != nil {
		return ""
	}
	save, snapshot := saver+"(state)", "nil"
	if savesBoth {
		save = saver + "(state, snapshot)"
	} else if saver == "SaveSnapshot" {
		save = "SaveSnapshot(snapshot); persister.SaveRaftState(state)"
	}
	if methods["ReadSnapshot"] != nil {
		snapshot = "persister.ReadSnapshot"
	}
	return fmt.Sprintf("&pontoonDisk{persister.ReadRaftState, %s, func(state, snapshot []byte) { persister.%s }}", snapshot, save)
}

// as returns a field with another type.
func (m member) as(typ string) member {
	m.Value = convert(m.Value, m.Type, typ)
	m.Type = typ
	return m
}

// convert returns an expression that has another type.
func convert(value, from, to string) string {
	switch {
	case from == to, to == "any", to == "interface{}":
		return value
	case from == "interface{}": // a message with a snapshot has no command
		return fmt.Sprintf("func() %s { v, _ := %s.(%[1]s); return v }()", to, value)
	}
	return to + "(" + value + ")"
}

// useOwnTypes gives the methods and the messages the types of the checkout's own Raft, such as uint64 for a term.
func (s *shape) useOwnTypes(own ownRaft) {
	for i, m := range s.Fields {
		if typ := own.fields[m.Name]; isPredeclared(typ) {
			s.Fields[i] = m.as(typ)
		}
	}
	s.Start = own.withResults(s.Start, "Start", "(command interface{})", "index, term, leads := rf.node().Start(command)", "index", "term", "leads")
	const getState = "term, leads := rf.node().GetState()"
	s.GetState = own.withResults(s.GetState, "GetState", "()", getState, "term", "leads")
	if own.returnsIDFirst("GetState") {
		s.GetState = own.withResults(s.GetState, "GetState", "()", getState, "rf.me", "term", "leads")
	}
	if parameters := own.methods["Snapshot"]; len(parameters) == 2 && isPredeclared(parameters[0].Type) {
		s.Snapshot = member{Type: "(index " + parameters[0].Type + ", snapshot []byte)", Value: "rf.node().Snapshot(int(index), snapshot)"}
	}
}

func isPredeclared(typ string) bool {
	return types.Universe.Lookup(strings.TrimPrefix(typ, "[]")) != nil
}

// withResults returns a method that makes a call, and returns values as the checkout's own method does.
// If that has other results, it returns usual.
func (own ownRaft) withResults(usual member, name, parameters, call string, values ...string) member {
	fn := own.declarations[name]
	if fn == nil || fn.Type.Results.NumFields() != len(values) {
		return usual
	}
	var results []string
	for i, result := range labtree.Variables(fn.Type.Results) {
		if !isPredeclared(result.Type) || (result.Type == "bool") != (values[i] == "leads") {
			return usual
		}
		results = append(results, result.Type)
		values[i] = convert(values[i], "", result.Type)
	}
	return member{Type: parameters + " (" + strings.Join(results, ", ") + ")", Value: call + "; return " + strings.Join(values, ", ")}
}

// returnsIDFirst reports whether the first result of a method is named like the server's index.
func (own ownRaft) returnsIDFirst(name string) bool {
	fn := own.declarations[name]
	if fn == nil || fn.Type.Results.NumFields() == 0 {
		return false
	}
	names := []string{labtree.Variables(fn.Type.Results)[0].Name}
	for node := range ast.Preorder(fn) {
		if statement, ok := node.(*ast.ReturnStmt); ok && len(statement.Results) > 0 {
			first, _, _ := strings.Cut(types.ExprString(statement.Results[0]), "(") // it may call a getter
			names = append(names, first[strings.LastIndex(first, ".")+1:])
		}
	}
	return slices.ContainsFunc(names, ownIndex.names.MatchString)
}
