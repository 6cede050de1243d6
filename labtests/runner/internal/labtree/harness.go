package labtree

import (
	"fmt"
	"go/ast"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A solution is what students write in a package, by the names that every course has for it.
type solution struct{ constructors, types []string }

var (
	raftSolution    = solution{[]string{"Make"}, []string{"Raft"}}
	serviceSolution = solution{[]string{"StartKVServer", "StartServer", "MakeClerk"}, append([]string{"Clerk"}, servers...)}
)

// isIn reports whether a file declares the solution, so that it cannot stay when that is replaced.
func (s solution) isIn(f sourceFile) bool {
	if f.declares(s.constructors...) {
		return f.declares(s.types...) || !f.createsNetwork()
	}
	return f.declares(s.types...) && !s.isStartedBy(f)
}

func (s solution) isStartedBy(f sourceFile) bool { return containsAny(f.uses(), s.constructors) }

func (s solution) hasMethodsIn(f sourceFile) bool {
	return slices.ContainsFunc(s.types, func(name string) bool { return len(f.functions(name)) > 0 })
}

func containsAny(names, wanted []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(wanted, name) })
}

// harness is the course's files in a package. The student's helpers that they use are not among them.
type harness struct {
	solution
	all     []sourceFile // of the package
	reached []sourceFile // those that the main test file needs, directly or not, without the solution
	tests   sourceFile   // the main test file
	files   []sourceFile
}

// findHarness starts at the tests of the package to test, and follows their uses to the files that set up servers.
func (t *Tree) findHarness(s solution) (*harness, error) {
	h := &harness{solution: s, all: withoutCopies(parseBuilt(t.Dir))}
	if h.tests = mainTests(h.all); h.tests.File == nil {
		h.tests = mainTests(parseResolved(t.Dir)) // they may need a build tag, such as race
	}
	if h.tests.File == nil {
		return nil, t.explainMissing(h, "has no tests")
	}
	candidates := filter(h.all, func(f sourceFile) bool { return !s.isIn(f) })
	h.reached = reach(h.tests, candidates)
	setsUp := func(f sourceFile) bool { return t.setsUpServers(f, s) }
	h.add(filter(h.reached, setsUp)...)
	if !slices.ContainsFunc(h.files, s.isStartedBy) { // since 2026, only a server's program uses that file
		h.add(filter(filter(candidates, sourceFile.isLibrary), setsUp)...)
	}
	if h.files == nil {
		return nil, t.explainMissing(h, "has no harness: no file creates a labrpc network or calls "+strings.Join(s.constructors, " or "))
	}
	h.add(h.tests)
	if h.tests.isExternal() {
		if !slices.ContainsFunc(h.all, s.isIn) {
			return nil, fmt.Errorf("the tests in %s are for a package in another directory, and labrun replaces only the package beside them", t.Dir)
		}
		h.add(filter(candidates, sourceFile.isExternal)...)
	}
	h.grow()
	return h, nil
}

// setsUpServers reports whether a file does the work of a harness: it connects, holds or starts the solution's servers.
func (t *Tree) setsUpServers(f sourceFile, s solution) bool {
	switch {
	case f.createsNetwork(), f.holdsRaft(), t.declaresTestState(f):
		return true
	case s.hasMethodsIn(f):
		return false // a part of the solution may call its constructor too
	default:
		return s.isStartedBy(f)
	}
}

// explainMissing adds a syntax error to a message, because that can hide declarations.
func (t *Tree) explainMissing(h *harness, message string) error {
	for _, f := range h.all {
		if _, err := t.parse(f.name); err != nil && !h.isIn(f) {
			return fmt.Errorf("%s %s; %w", t.Dir, message, err)
		}
	}
	return fmt.Errorf("%s %s", t.Dir, message)
}

var firstTest = regexp.MustCompile(`^TestInitialElection(\d[A-Z]?)?$`)

// mainTests returns the test file that is most likely the course's. It must compile, while the others may be left out.
func mainTests(files []sourceFile) (best sourceFile) {
	usualName := "test_test.go"
	if importsPackage(files, "raftapi") {
		usualName = "" // since 2025, a file of that name is the student's
	}
	var highest []int
	for _, f := range files {
		tests := testsOf(f.name, f.File)
		if f.isLibrary() || tests == nil {
			continue
		}
		signs, parts := 0, map[string]bool{"": true}
		if f.name == usualName { // the shard controller has so few tests that a student's can outnumber them
			signs = 2
		}
		for _, test := range tests {
			parts[test.Part] = true
			if firstTest.MatchString(test.Name) {
				signs = max(signs, 1)
			}
		}
		if rank := []int{signs, len(parts), len(tests)}; slices.Compare(rank, highest) > 0 {
			best, highest = f, rank
		}
	}
	return best
}

// reach returns root and the files whose declarations it uses, directly or not.
func reach(root sourceFile, files []sourceFile) []sourceFile {
	reached := []sourceFile{root}
	for i := 0; i < len(reached); i++ {
		used := reached[i].uses()
		reached = append(reached, filter(files, func(f sourceFile) bool { return f.declares(used...) && !slices.Contains(reached, f) })...)
	}
	return reached
}

// declaresTestState reports whether a file declares a struct that holds the network or a part of the tester.
func (t *Tree) declaresTestState(f sourceFile) bool {
	tester := path.Join(t.Import, t.Directory("tester1"))
	for _, spec := range f.types() {
		for _, field := range fieldsOf(spec) {
			pkg, name, _ := strings.Cut(strings.TrimLeft(field.Type, "*[]"), ".")
			imported := f.importNamed(pkg)
			if (imported != "" && name == "Network") || (strings.HasPrefix(imported, tester) && name != "Persister") {
				return true
			}
		}
	}
	return false
}

func (f sourceFile) createsNetwork() bool { return selectors(f.File)["MakeNetwork"] }

// holdsRaft reports whether a file declares a struct that holds a Raft by its interface, as the tests' server does since 2025.
func (f sourceFile) holdsRaft() bool {
	return slices.ContainsFunc(f.types(), func(spec *ast.TypeSpec) bool {
		return slices.ContainsFunc(fieldsOf(spec), func(field Variable) bool { return field.Type == "raftapi.Raft" })
	})
}

func fieldsOf(spec *ast.TypeSpec) []Variable {
	if body, ok := spec.Type.(*ast.StructType); ok {
		return Variables(body.Fields)
	}
	return nil
}

func (h *harness) add(files ...sourceFile) {
	h.files = append(h.files, filter(files, func(f sourceFile) bool { return !slices.Contains(h.files, f) })...)
}

// grow adds the other parts of a harness that was split into several files.
func (h *harness) grow() {
	shared := h.namesOfSolution()
	for before := 0; before < len(h.files); {
		before = len(h.files)
		var types []string
		called := map[string]bool{}
		for _, f := range h.files {
			maps.Copy(called, selectors(f.File))
			for _, spec := range f.types() {
				types = append(types, spec.Name.Name)
			}
		}
		types = slices.DeleteFunc(types, func(name string) bool { return slices.Contains(shared, name) })
		h.add(filter(h.all, func(f sourceFile) bool { return !h.isIn(f) && h.isExtendedBy(f, types, called) })...)
	}
}

// namesOfSolution returns the names that the solution uses. Some students declare their own types in config.go.
func (h *harness) namesOfSolution() []string {
	names := []string{"Persister", "ApplyMsg"}
	for _, f := range h.all {
		if (h.isIn(f) || h.hasMethodsIn(f)) && !slices.Contains(h.files, f) {
			names = append(names, f.uses()...)
		}
	}
	return names
}

// isExtendedBy reports whether the harness calls a file's method on its own types, or needs a type or a test file
// that works on them. A function may share its file with the student's code, so a replacement copies it alone.
func (h *harness) isExtendedBy(f sourceFile, types []string, called map[string]bool) bool {
	for _, name := range types {
		if slices.ContainsFunc(f.functions(name), func(fn *ast.FuncDecl) bool { return called[fn.Name.Name] }) {
			return true
		}
	}
	if !slices.Contains(h.reached, f) || h.hasMethodsIn(f) {
		return false
	}
	hasUsedType := slices.ContainsFunc(f.types(), func(spec *ast.TypeSpec) bool { return h.uses(spec.Name.Name) })
	return (hasUsedType || !f.isLibrary()) && containsAny(f.uses(), types)
}

// setUp returns the files that tell the lab's interface. Students add calls to the tests, which must not change the year.
func (h *harness) setUp() []sourceFile {
	return filter(h.files, func(f sourceFile) bool {
		isTests := f == h.tests && slices.ContainsFunc(h.files, func(other sourceFile) bool { return other != f && h.isStartedBy(other) })
		return !isTests
	})
}

func (h *harness) uses(names ...string) bool {
	return slices.ContainsFunc(h.files, func(f sourceFile) bool { return containsAny(f.uses(), names) || f.declares(names...) })
}

func (h *harness) imports(name string) bool { return importsPackage(h.files, name) }

func importsPackage(files []sourceFile, name string) bool {
	return slices.ContainsFunc(importsOf(files), func(imported string) bool { return path.Base(imported) == name })
}

// adopt makes h the harness of the package to test, with the main test file last, and reads the tests.
func (t *Tree) adopt(h *harness) error {
	t.Harness, t.Package = nil, strings.TrimSuffix(h.tests.Name.Name, "_test")
	for _, f := range h.files {
		if _, err := t.parse(f.name); err != nil {
			return err
		}
		if f != h.tests {
			t.Harness = append(t.Harness, f.name)
		}
	}
	slices.Sort(t.Harness)
	t.Harness = append(t.Harness, h.tests.name)
	return t.readTests()
}
