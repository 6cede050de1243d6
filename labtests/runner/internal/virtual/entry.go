// Package virtual runs a lab's tests, each in a process of its own: in virtual time, inside
// a testing/synctest bubble, or in real time. The code that runs in that process is in
// [ClockPackage] and [ProbePackage].
package virtual

import (
	"fmt"
	"go/token"
	"strings"

	"pontoon.dev/inject/clock/protocol"
)

// The packages that the files from Entry and ProbeFile import.
const (
	ClockPackage = "pontoon.dev/inject/clock"
	ProbePackage = ClockPackage + "/probe"
)

// The files that Entry and ExternalEntry are for.
const (
	EntryName         = "pontoon_virtual_test.go"
	ExternalEntryName = "pontoon_external_test.go"
)

const entryTest = "TestPontoonVirtual"

// Marks in a failed test's output; see package protocol.
const (
	Spins  = protocol.Spins
	Waits  = protocol.Waits
	Locked = protocol.Locked
)

// Entry returns a file for package pkg through which the named tests run in virtual time.
// The file uses no predeclared identifier, because the package may shadow any of them.
// Overlay.Add renames its imports.
func Entry(pkg string, names []string) (string, error) {
	tests, err := registration(names)
	return fmt.Sprintf("package %s\n\nimport (\n\t\"testing\"\n\n\t%q\n\t_ %q\n)\n\n%s\nfunc %s(t *testing.T) { clock.Run(t) }\n",
		pkg, ClockPackage, ProbePackage, tests, entryTest), err
}

// ExternalEntry returns a file that adds the tests of package pkg_test to those of Entry.
func ExternalEntry(pkg string, names []string) (string, error) {
	tests, err := registration(names)
	return fmt.Sprintf("package %s_test\n\nimport %q\n\n%s", pkg, ClockPackage, tests), err
}

func registration(names []string) (string, error) {
	var text strings.Builder
	for _, name := range names {
		if !token.IsIdentifier(name) {
			return "", fmt.Errorf("%q is not the name of a test function", name)
		}
		fmt.Fprintf(&text, "\t\t%q: %s,\n", name, name)
	}
	return "func init() {\n\tclock.Register(clock.Tests{\n" + text.String() + "\t})\n}\n", nil
}
