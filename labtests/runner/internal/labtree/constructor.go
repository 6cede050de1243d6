package labtree

import (
	"fmt"
	"go/ast"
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

var usualMake = []Parameter{{Role: Peers}, {Role: Me, Variable: Variable{Type: "int"}}, {Role: Storage}, {Role: ApplyCh}}

// Takes reports whether Make has a parameter with a role.
func (t *Tree) Takes(role Role) bool { return indexOf(t.Make, role) >= 0 }

func indexOf(parameters []Parameter, role Role) int {
	return slices.IndexFunc(parameters, func(p Parameter) bool { return p.Role == role })
}

// readMake takes the number of Make's arguments from the harness. It takes their meaning from the checkout's own Make
// only if that fits, because the student's files may be in any state.
func (t *Tree) readMake(h *harness) error {
	count := h.argumentsOfMake()
	t.Make, t.Message = usualMake, Message{Type: Type{Name: "ApplyMsg"}}
	switch file, own := h.ownMake(count); {
	case own != nil:
		t.Make = own
		t.readMessageType(h, file, own[indexOf(own, ApplyCh)].Type)
	case count == 3:
		t.Make = slices.Delete(slices.Clone(usualMake), 2, 3)
	case count != 4:
		return fmt.Errorf("the harness in %s calls Make with %d arguments, and Pontoon needs the peers, the server's index and applyCh among them: "+
			"no declaration of Make shows which they are", t.Dir, count)
	}
	if t.Message.Import == "" {
		t.Message.Fields = fieldsIn(h.files, t.Message.Name)
	}
	return nil
}

// argumentsOfMake returns the number of arguments in the harness's call. Without one, it goes by the persister.
func (h *harness) argumentsOfMake() int {
	for _, f := range filter(h.files, h.isStartedBy) {
		for node := range ast.Preorder(f.File) {
			if call, ok := node.(*ast.CallExpr); ok && calledName(call.Fun) == "Make" {
				return len(call.Args)
			}
		}
	}
	if !slices.ContainsFunc(h.all, func(f sourceFile) bool { return f.declares("Persister") || f.importOf("Persister") != "" }) {
		return len(usualMake) - 1
	}
	return len(usualMake)
}

// ownMake returns the parameters of the checkout's Make, or nil unless it takes count arguments with the needed roles.
func (h *harness) ownMake(count int) (sourceFile, []Parameter) {
	for _, f := range h.all {
		for _, fn := range f.functions("") {
			if fn.Name.Name != "Make" {
				continue
			}
			own := assignRoles(Variables(fn.Type.Params))
			if min(indexOf(own, Peers), indexOf(own, Me), indexOf(own, ApplyCh)) < 0 {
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

func assignRoles(variables []Variable) []Parameter {
	var all []Parameter
	for _, v := range variables {
		role := roleOf(v)
		if indexOf(all, role) >= 0 {
			role = Other
		}
		all = append(all, Parameter{role, v})
	}
	if indexOf(all, Storage) < 0 && indexOf(all, ApplyCh) == 3 && all[2].Role == Other {
		all[2].Role = Storage // it is in the persister's place
	}
	return all
}

func roleOf(v Variable) Role {
	switch {
	case strings.HasPrefix(v.Type, "[]") && strings.HasSuffix(v.Type, "ClientEnd"):
		return Peers
	case integer.MatchString(v.Type):
		return Me
	case strings.Contains(strings.ToLower(v.Name+v.Type), "persister"):
		return Storage
	case strings.HasPrefix(v.Type, "chan"):
		return ApplyCh
	}
	return Other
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

// Persister is the type of Make's persister.
type Persister struct {
	Type
	Methods map[string]*ast.FuncType
}

// readPersister finds the type that has ReadRaftState, in package raft or in a package that it imports. Its files in
// package raft belong to the harness.
func (t *Tree) readPersister(h *harness) error {
	declared := strings.TrimPrefix(t.Make[indexOf(t.Make, Storage)].Type, "*")
	for _, name := range []string{declared, "Persister"} {
		if star, methods := methodsIn(h.all, name); methods["ReadRaftState"] != nil && (name == "Persister" || h.uses(name)) {
			h.add(filter(h.all, func(f sourceFile) bool { return !h.isIn(f) && h.needsPersisterIn(f, name) })...)
			if _, kept := methodsIn(h.files, name); kept["ReadRaftState"] != nil {
				methods = kept // without those that the solution adds
			}
			t.Persister = Persister{Type{Name: star + name}, methods}
			return t.readSaver()
		}
	}
	for _, dir := range t.labImports(t.Raft) {
		for _, name := range []string{declared[strings.Index(declared, ".")+1:], "Persister"} {
			if star, methods := methodsIn(t.parseLibrary(dir), name); methods["ReadRaftState"] != nil {
				t.Persister = Persister{importedType(star, path.Join(t.Import, dir), name), methods}
				return t.readSaver()
			}
		}
	}
	return t.explainMissing(h, "passes a persister to Make, and Pontoon needs its method ReadRaftState, which no file declares")
}

// needsPersisterIn reports whether a file declares the persister, or a method of it that the harness or Pontoon calls.
func (h *harness) needsPersisterIn(f sourceFile, name string) bool {
	if containsAny(f.uses(), h.types) { // the student's file, whose methods may have any names
		return f.declares(name)
	}
	called := namesIn(h.files).selectors
	for _, method := range append([]string{"ReadRaftState", "ReadSnapshot", "RaftStateSize"}, savers...) {
		called[method] = called[method] || f.isLibrary()
	}
	return f.declares(name) || slices.ContainsFunc(f.functions(name), func(fn *ast.FuncDecl) bool { return called[fn.Name.Name] })
}

func (t *Tree) readSaver() error {
	i := slices.IndexFunc(savers, func(name string) bool { return t.Persister.Methods[name] != nil })
	if i < 0 {
		return fmt.Errorf("the persister of %s has none of the methods with which Pontoon can save: %s", t.Dir, strings.Join(savers, ", "))
	}
	t.Save = savers[i]
	return nil
}

// methodsIn returns the methods of a type, and "*" unless it is an interface.
func methodsIn(files []sourceFile, name string) (star string, methods map[string]*ast.FuncType) {
	star, methods = "*", map[string]*ast.FuncType{}
	for _, f := range files {
		for _, fn := range f.functions(name) {
			methods[fn.Name.Name] = fn.Type
		}
		for _, spec := range f.types() {
			if body, ok := spec.Type.(*ast.InterfaceType); ok && spec.Name.Name == name {
				star = ""
				for _, field := range body.Methods.List {
					if signature, ok := field.Type.(*ast.FuncType); ok {
						methods[field.Names[0].Name] = signature
					}
				}
			}
		}
	}
	return star, methods
}
