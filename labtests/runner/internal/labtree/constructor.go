package labtree

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Role says what an argument of Make is. Its value is the parameter's usual name.
type Role string

// The roles of Make's arguments.
const (
	Peers   Role = "peers"
	Me      Role = "me"
	Storage Role = "persister"
	ApplyCh Role = "applyCh"
	Other   Role = "_" // the course or the student has added it
)

// Parameter is a parameter of Make.
type Parameter struct {
	Role Role
	Variable
}

// Type is a type of the lab, as package raft names it.
type Type struct {
	Name   string // such as *Persister or api.ApplyMsg
	Import string // the import declaration that the name needs, or ""
}

// Message is the type of the messages on applyCh.
type Message struct {
	Type
	Fields []Variable // nil if the Raft has to declare the type
}

var usualMake = []Parameter{{Role: Peers}, {Role: Me, Type: "int"}, {Role: Storage}, {Role: ApplyCh}}

// MessageName returns the name of the messages' type, without its package.
func (t *Tree) MessageName() string { return cmp.Or(baseName(t.Message.Name), "ApplyMsg") }

// baseName returns Name for a type such as *pkg.Name.
func baseName(typ string) string { return typ[strings.LastIndexAny(typ, "*. ")+1:] }

// Takes reports whether Make has a parameter with a role.
func (t *Tree) Takes(role Role) bool { return indexOf(t.Make, role) >= 0 }

func indexOf(parameters []Parameter, role Role) int {
	return slices.IndexFunc(parameters, func(p Parameter) bool { return p.Role == role })
}

// readMake takes the number of Make's arguments from the harness. It takes their meaning from the checkout's own Make
// only if that fits, because the student's files may be in any state.
func (t *Tree) readMake(h *harness) error {
	t.readTypes(h.all)
	count := h.argumentsOfMake()
	t.Make, t.Message = usualMake, Message{Name: "ApplyMsg"}
	switch file, own := t.ownMake(h, count); {
	case own != nil:
		t.Make = own
		t.readMessageType(h, file, own[indexOf(own, ApplyCh)].Type)
	case count == 3:
		t.Make = slices.Delete(slices.Clone(usualMake), 2, 3)
	case count != 4:
		return fmt.Errorf("the harness in %s calls Make with %d arguments, and Pontoon needs the peers, the server's index and applyCh among them: "+
			"no declaration of Make shows which they are", t.Dir, count)
	}
	if t.RaftAPI && t.Message.Import == "" {
		t.Message.Type = importedType("", path.Join(t.Import, t.Directory("raftapi")), "ApplyMsg")
	}
	if t.Message.Import == "" {
		t.Message.Fields = fieldsIn(h.files, t.Message.Name)
	}
	return nil
}

// callOfMake returns the harness's first call of Make, or nil.
func (h *harness) callOfMake() (sourceFile, *ast.CallExpr) {
	for _, f := range filter(h.files, h.isStartedBy) {
		for node := range ast.Preorder(f.File) {
			if call, ok := node.(*ast.CallExpr); ok && CalledName(call) == "Make" {
				return f, call
			}
		}
	}
	return sourceFile{}, nil
}

// argumentsOfMake returns the number of arguments in the harness's call. Without one, it goes by the persister.
func (h *harness) argumentsOfMake() int {
	if _, call := h.callOfMake(); call != nil {
		return len(call.Args)
	}
	if !slices.ContainsFunc(h.all, func(f sourceFile) bool { return f.declares("Persister") || f.importOf("Persister") != "" }) {
		return len(usualMake) - 1
	}
	return len(usualMake)
}

// ownMake returns the parameters of the checkout's Make, or nil unless it takes count arguments with the needed roles.
func (t *Tree) ownMake(h *harness, count int) (sourceFile, []Parameter) {
	for _, f := range h.all {
		for _, fn := range f.functions("") {
			if fn.Name.Name != "Make" {
				continue
			}
			own := t.parametersOf(fn)
			if own == nil {
				continue
			}
			isVariadic := strings.HasPrefix(own[len(own)-1].Type, "...")
			if count == len(own) || (isVariadic && count >= len(own)-1) {
				return f, own
			}
		}
	}
	return sourceFile{}, nil
}

var integer = regexp.MustCompile(`^u?int\d*$`)

// Constructor returns the parameters with which a function of package raft creates a Raft, or nil if it lacks one.
// For Make, the harness's call decides. A Raft may have further constructors, which its harness or its services call.
func (t *Tree) Constructor(fn *ast.FuncDecl) []Parameter {
	own := t.parametersOf(fn)
	if fn.Name.Name != "Make" {
		isComplete := own != nil && indexOf(own, Storage) >= 0 && baseName(own[indexOf(own, ApplyCh)].Type) == t.MessageName()
		if !isComplete {
			return nil
		}
		return own
	}
	if fn.Type.Params.NumFields() == len(t.Make) {
		return t.Make
	}
	return own
}

// parametersOf gives each parameter its role. It returns nil unless they include the peers, the server's index and applyCh.
func (t *Tree) parametersOf(fn *ast.FuncDecl) []Parameter {
	variables := Variables(fn.Type.Params)
	if all := t.assignRoles(variables); all != nil {
		return all
	}
	for i, v := range variables { // the Raft may have its own name for a type, such as ServerID
		variables[i].Type = cmp.Or(t.underlying[v.Type], v.Type)
	}
	return t.assignRoles(variables)
}

func (t *Tree) assignRoles(variables []Variable) []Parameter {
	var all []Parameter
	for _, v := range variables {
		role := t.roleOf(v)
		if indexOf(all, role) >= 0 {
			role = Other
		}
		all = append(all, Parameter{role, v})
	}
	if indexOf(all, Storage) < 0 && indexOf(all, ApplyCh) == 3 && all[2].Role == Other {
		all[2].Role = Storage // it is in the persister's place
	}
	if min(indexOf(all, Peers), indexOf(all, Me), indexOf(all, ApplyCh)) < 0 {
		return nil
	}
	return all
}

func (t *Tree) roleOf(v Variable) Role {
	switch {
	case strings.HasPrefix(v.Type, "[]") && strings.HasSuffix(v.Type, "ClientEnd"):
		return Peers
	case integer.MatchString(v.Type):
		return Me
	case strings.Contains(strings.ToLower(v.Name+v.Type), "persister"), slices.Contains(t.persisters, baseName(v.Type)):
		return Storage
	case strings.HasPrefix(v.Type, "chan"):
		return ApplyCh
	}
	return Other
}

// readTypes notes what the roles need to know of the types that package raft and its imports declare.
func (t *Tree) readTypes(files []sourceFile) {
	t.underlying, t.persisters = map[string]string{}, nil
	for _, f := range files {
		for _, spec := range f.types() {
			switch spec.Type.(type) {
			case *ast.Ident, *ast.ArrayType, *ast.ChanType:
				t.underlying[spec.Name.Name] = types.ExprString(spec.Type)
			}
		}
	}
	for _, dir := range t.labImports(t.Raft) {
		files = slices.Concat(files, t.parseLibrary(dir))
	}
	for _, f := range files {
		for _, spec := range f.types() {
			if _, methods := methodsIn(files, spec.Name.Name); methods["ReadRaftState"] != nil {
				t.persisters = append(t.persisters, spec.Name.Name)
			}
		}
	}
}

// readMessageType reads the type of applyCh's messages, which a file spells as in "chan<- api.ApplyMsg".
func (t *Tree) readMessageType(h *harness, f sourceFile, channel string) {
	_, spelled, _ := strings.Cut(channel, " ")
	pkg, name, isImported := strings.Cut(spelled, ".")
	if !isImported {
		if h.uses(spelled) {
			t.Message.Name = spelled
		}
		return
	}
	imported := f.importNamed(pkg)
	if slices.Contains(importsOf(h.files), imported) {
		t.Message = Message{importedType("", imported, name), fieldsIn(t.parseLibrary(strings.TrimPrefix(imported, t.Import+"/")), name)}
	}
}

// importedType gives the import a name of its own, so that several types can come from one package.
func importedType(star, imported, name string) Type {
	alias := strings.ToLower(name) + "pkg"
	return Type{star + alias + "." + name, fmt.Sprintf("%s %q", alias, imported)}
}

func fieldsIn(files []sourceFile, name string) []Variable {
	for _, f := range files {
		for _, spec := range f.types() {
			if spec.Name.Name == name {
				return fieldsOf(spec)
			}
		}
	}
	return nil
}
