package timers

import (
	"go/version"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/shell"
)

const (
	// firstNew is the first go line that selects the new timers.
	firstNew = "go1.23"
	// lastOld is the newest Go that has the old timers. An earlier one may lack functions that the student calls.
	lastOld   = "go1.26.8"
	toolchain = "GOTOOLCHAIN=" + lastOld
)

// AreOld reports whether a checkout has the old timers on the course's Go.
func AreOld(tree *labtree.Tree) bool {
	if tree.Layout != labtree.Modules {
		return true
	}
	path := filepath.Join(tree.ModDir, "go.mod")
	text, _ := os.ReadFile(path) // without the file, tree.GoLine is the course's
	var settings []*modfile.Godebug
	if mod, err := modfile.Parse(path, text, nil); err == nil {
		settings = mod.Godebug
	}
	return selectsOld(tree.GoLine, settings)
}

// selectsOld decides as go does, from the go line and the godebug lines of a go.mod or a go.work.
func selectsOld(goLine string, settings []*modfile.Godebug) bool {
	defaults := "go" + goLine
	for _, setting := range settings {
		switch setting.Key {
		case "asynctimerchan":
			return setting.Value != "0"
		case "default":
			defaults = setting.Value
		}
	}
	return version.Compare(version.Lang(defaults), firstNew) < 0
}

// hasNewWorkspace reports whether the checkout has a go.work that overrides the old timers of its go.mod.
func hasNewWorkspace(tree *labtree.Tree) bool {
	text, err := os.ReadFile(tree.WorkFile)
	if err != nil {
		return false
	}
	work, err := modfile.ParseWork(tree.WorkFile, text, nil)
	return err == nil && work.Go != nil && !selectsOld(work.Go.Version, work.Godebug)
}

// Command returns the command line that runs tests of a checkout with the old timers, and changes no setting.
// goPath is needed for the GOPATH layout, and short returns the form in which to print a directory.
func Command(tree *labtree.Tree, tests labtree.Selection, goPath string, short func(dir string) string) string {
	settings, all := environment(tree, goPath), steps(tree, tests, short)
	command := settings + " " + all[0]
	if len(all) > 1 {
		command = "export " + settings + " && " + strings.Join(all, " && ")
	}
	switch {
	case tree.Layout != labtree.Modules:
		return "(" + findOldGo + " && " + command + ")"
	case len(all) > 1:
		return "(" + command + ")"
	}
	return command
}

// findOldGo downloads the old Go for a lab without modules, in which go ignores GOTOOLCHAIN. It is a command of its
// own, because a shell ignores the failure of a substitution in the assignments before a command.
const findOldGo = "root=$(GO111MODULE=on " + toolchain + " go -C / env GOROOT)"

// environment returns the assignments that select the old Go.
func environment(tree *labtree.Tree, goPath string) string {
	switch {
	case tree.Layout == labtree.Modules && hasNewWorkspace(tree):
		return toolchain + " GOWORK=off"
	case tree.Layout == labtree.Modules:
		return toolchain
	}
	settings := `PATH="$root/bin:$PATH" GO111MODULE=off`
	if os.Getenv("GOROOT") != "" {
		settings += " GOROOT="
	}
	if tree.Layout == labtree.GOPATH {
		settings += " " + shell.Assignments("GOPATH="+goPath)
	}
	return settings
}

// steps returns the commands with which the course builds and runs a lab's tests.
func steps(tree *labtree.Tree, tests labtree.Selection, short func(dir string) string) (all []string) {
	goIn := func(dir string, args ...string) string {
		if dir = short(dir); dir != "." {
			args = append([]string{"-C", shell.Operand(dir)}, args...)
		}
		return shell.Join("go", args...)
	}
	goTest := func(flags ...string) string {
		if tests.Pattern != "" {
			flags = append(flags, "-run", tests.Pattern)
		}
		return goIn(tree.Dir, append([]string{"test"}, flags...)...)
	}
	enterMain := shell.Join("cd", shell.Operand(short(filepath.Join(tree.Src, "main"))))
	scripts := slices.DeleteFunc(slices.Clone(tests.Names), func(name string) bool { return strings.HasPrefix(name, "Test") })
	hasGoTest := len(scripts) < len(tests.Names)
	switch {
	case tree.Name() == "mapreduce":
		if hasGoTest {
			all = append(all, goTest("-vet=off")) // vet rejects one of the course's own files
		}
		if len(scripts) > 0 {
			all = append(all, enterMain)
		}
		for _, name := range scripts {
			all = append(all, "bash test-"+name+".sh")
		}
		return all
	case tree.MapReduce() && tree.Processes():
		return []string{shell.Join("make", "-C", shell.Operand(short(tree.Src)), "mr")}
	case !hasGoTest:
		return []string{enterMain, "bash test-mr.sh"}
	case tree.Processes():
		for _, daemon := range tree.Daemons() {
			all = append(all, goIn(filepath.Dir(tree.DaemonFile(daemon)), "build", daemon+".go"))
		}
	}
	return append(all, goTest())
}
