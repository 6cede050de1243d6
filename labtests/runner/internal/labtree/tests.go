package labtree

import (
	"fmt"
	"go/ast"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Test is one test function of the package.
type Test struct {
	Name string
	File string // base name
	Part string // "2A"; empty if it is in none
}

var partSuffix = regexp.MustCompile(`^Test.*([0-9][A-Z])$`)

// partInside matches names such as TestElection2AHidden, which the course's go test -run 2A selects too.
var partInside = regexp.MustCompile(`([2-5][A-D])[^a-z]`)

// raftTopics match the names of the tests in Raft's parts A to D. The last match counts.
var raftTopics = []*regexp.Regexp{
	regexp.MustCompile(`Election`),
	regexp.MustCompile(`Agree|RPCBytes|Failure|ConcurrentStarts|Rejoin|Backup|Count`),
	regexp.MustCompile(`Persist|Figure8|Unreliable|Churn`),
	regexp.MustCompile(`Snapshot`),
}

// dropStrayParts keeps a student's test such as TestLab3B_Mine from renumbering a lab whose tests have no parts.
func (t *Tree) dropStrayParts() {
	endsInPart := func(test Test) bool { return partSuffix.MatchString(test.Name) }
	lacksPart := func(test Test) bool { return test.Part == "" }
	if slices.ContainsFunc(t.Tests, lacksPart) && !slices.ContainsFunc(t.Tests, endsInPart) {
		for i := range t.Tests {
			t.Tests[i].Part = ""
		}
	}
}

// numberTests puts all tests into the lab if none of their names has a part. Raft's get the part of their topic.
func (t *Tree) numberTests() {
	if digitOf(t.Tests) != 0 {
		return
	}
	for i, test := range t.Tests {
		t.Tests[i].Part = string(t.Digit)
		for part, topic := range raftTopics {
			if t.OfRaft() && topic.MatchString(test.Name) {
				t.Tests[i].Part = string([]byte{t.Digit, 'A' + byte(part)})
			}
		}
	}
}

// TestsIn returns the tests of a file, as far as it parses.
func TestsIn(dir, name string) []Test { return testsOf(name, parseFile(filepath.Join(dir, name))) }

// testsOf returns the test functions that a file declares.
func testsOf(name string, file *ast.File) []Test {
	var tests []Test
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv != nil || !IsTest(fn) {
			continue
		}
		test := Test{Name: fn.Name.Name, File: name}
		if match := partSuffix.FindStringSubmatch(test.Name); match != nil {
			test.Part = match[1]
		} else if match := partInside.FindStringSubmatch(test.Name); match != nil {
			test.Part = match[1]
		}
		tests = append(tests, test)
	}
	return tests
}

// IsTest reports whether go test would run fn: Test, no lower-case letter
// after that, and one parameter of type *testing.T.
func IsTest(fn *ast.FuncDecl) bool {
	rest, ok := strings.CutPrefix(fn.Name.Name, "Test")
	if !ok || rest != "" && rest[0] >= 'a' && rest[0] <= 'z' {
		return false
	}
	params := fn.Type.Params.List
	if len(params) != 1 || len(params[0].Names) > 1 {
		return false
	}
	star, ok := params[0].Type.(*ast.StarExpr)
	if !ok {
		return false
	}
	sel, ok := star.X.(*ast.SelectorExpr)
	return ok && sel.Sel.Name == "T"
}

// digitOf returns the lab number that most of the tests carry.
func digitOf(tests []Test) byte {
	var count [256]int
	var most byte
	for _, test := range tests {
		if test.Part == "" {
			continue
		}
		digit := test.Part[0]
		count[digit]++
		if count[digit] > count[most] {
			most = digit
		}
	}
	return most
}

// Parts returns the parts that the tree has tests of, in order.
func (t *Tree) Parts() []string {
	var parts []string
	for _, test := range t.Tests {
		if test.Part != "" && test.Part[0] == t.Digit && !slices.Contains(parts, test.Part) {
			parts = append(parts, test.Part)
		}
	}
	slices.Sort(parts)
	return parts
}

var partName = regexp.MustCompile(`^([0-9]?)([A-Z])$`)

// Part translates a part's name to the tree's own: 2A is what 2024 calls 3A.
// "all" stays what it is, and the package's name and its lab's number mean the same.
func (t *Tree) Part(name string) (string, error) {
	if name == "all" || t.Named(name) || name == string(t.Digit) {
		return "all", nil
	}
	parts := t.Parts()
	match := partName.FindStringSubmatch(strings.ToUpper(name))
	if match == nil {
		return "", fmt.Errorf("unknown part %q: package %s has %s", name, t.Package, strings.Join(parts, ", "))
	}
	digit, letter := match[1], match[2]
	// 2A is every year's name for Raft's first part. 3A is so since 2024 only:
	// before, it was the first part of the key/value lab.
	own := string(t.Digit) + letter
	if (digit == "" || digit == "2" || digit == string(t.Digit)) && slices.Contains(parts, own) {
		return own, nil
	}
	return "", fmt.Errorf("package %s of this %d tree has no part %s: it has %s",
		t.Package, t.Year, strings.ToUpper(name), strings.Join(parts, ", "))
}

// Selection is what to run of a tree.
type Selection struct {
	Names   []string // in the tree's order; never empty
	Pattern string   // for go test -run; empty: no restriction
	LeftOut []string // they match -run, but are in no part, so that no part's name selects them
}

// Select picks the tests of a part whose names also match run. Both may be
// empty: run alone picks from all tests, nothing at all means every part. A test outside the
// parts needs run or the package's name, because students keep experiments there that fail or never end.
func (t *Tree) Select(part, run string) (Selection, error) {
	match, err := regexp.Compile(run)
	if err != nil {
		return Selection{}, fmt.Errorf("-run %q is not a valid regular expression: %v", run, err)
	}
	wantsOthers := run != "" || (t.Named(part) && part != AllKV)
	if part == "" && run == "" {
		part = "all"
	}
	if part != "" {
		if part, err = t.Part(part); err != nil {
			return Selection{}, err
		}
	}
	var sel Selection
	for _, test := range t.Tests {
		switch {
		case !match.MatchString(test.Name):
		case t.inPart(test, part), part == "all" && wantsOthers:
			sel.Names = append(sel.Names, test.Name)
		case t.isOutsideParts(test):
			sel.LeftOut = append(sel.LeftOut, test.Name)
		}
	}
	if len(sel.Names) == 0 {
		return Selection{}, fmt.Errorf("no test matches -part %q -run %q: package %s has %s", part, run, t.Package, t.names())
	}
	switch {
	case part == "":
		sel.Pattern = run
	case run != "" || slices.ContainsFunc(t.Tests, func(test Test) bool { return len(test.Part) == 1 || !strings.HasSuffix(test.Name, test.Part) }): // names that do not tell the part
		sel.Pattern = "^(" + strings.Join(sel.Names, "|") + ")$"
	case part == "all" && wantsOthers && slices.ContainsFunc(t.Tests, t.isOutsideParts):
		sel.Pattern = "^(" + strings.Join(sel.Names, "|") + ")$"
	case part == "all":
		sel.Pattern = "^Test.*" + string(t.Digit) + "[A-Z]$"
	default:
		sel.Pattern = "^Test.*" + part + "$"
	}
	return sel, nil
}

func (t *Tree) inPart(test Test, part string) bool {
	switch part {
	case "":
		return true
	case "all":
		return test.Part != "" && test.Part[0] == t.Digit
	}
	return test.Part == part
}

func (t *Tree) isOutsideParts(test Test) bool { return len(test.Part) != 2 || test.Part[0] != t.Digit }

func (t *Tree) names() string {
	var names []string
	for _, test := range t.Tests {
		names = append(names, test.Name)
	}
	return strings.Join(names, ", ")
}
