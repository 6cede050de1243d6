package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/mirror"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/shell"
)

// snapshotYear is the first year whose lab says how a Raft takes and delivers snapshots.
const snapshotYear = 2021

// fitsYear reports whether a file of the textbook Raft is for a lab of this year.
func fitsYear(file string, year int) bool {
	switch {
	case strings.Contains(file, "_classic"):
		return year < 2025
	case strings.Contains(file, "_tester1"):
		return year >= 2025
	default:
		return true
	}
}

// obstacle says why an implementation cannot be measured in its tree. It is empty if it can.
func (impl *implementation) obstacle() string {
	switch tree := impl.tree; {
	case impl.raft == etcd, impl.raft == hashi:
		return replace.PeerObstacle(tree)
	case impl.plugin != nil:
		return pluginObstacle(tree)
	case impl.Name == textbook:
		return textbookObstacle(tree)
	default:
		return ""
	}
}

func pluginObstacle(tree *labtree.Tree) string {
	switch {
	case tree.Year < snapshotYear:
		return fmt.Sprintf("a shared library needs a lab of 2021 or later, and this one is from %d", tree.Year)
	case tree.Layout != labtree.Modules:
		return "a shared library needs Go modules, and this checkout is built without them"
	default:
		return ""
	}
}

func textbookObstacle(tree *labtree.Tree) string {
	savesBoth := tree.Year >= 2025 || tree.Save == "Save" || tree.Save == "SaveStateAndSnapshot"
	hasPersister := tree.Year >= 2025 || (tree.Persister.Name == "*Persister" && tree.Persister.Methods["ReadSnapshot"] != nil)
	if tree.Gob || tree.OldMessage || !savesBoth || !hasPersister {
		return "it needs the labgob, ApplyMsg and Persister of 2018 or later"
	}
	return ""
}

// replaceLink puts a file in place of a link, without writing to the user's file behind it.
func replaceLink(link string, text []byte) error {
	if err := os.Remove(link); err != nil {
		return err
	}
	return os.WriteFile(link, text, 0o666)
}

const probeSwitch = `

import "os"

var pontoonProbing = os.Getenv("PROBE_MODE") != "test"
`

// muteForProbe turns the tester's annotations off for the probe, in a lab whose servers are processes.
// There a Raft sends them to the process of the tests, which the probe does not have.
func muteForProbe(copied *labtree.Tree) error {
	if !copied.Processes() {
		return nil
	}
	tester, err := rewrite.KeepTester(filepath.Join(copied.Src, copied.Directory("tester1")))
	if err != nil {
		return err
	}
	tester.MuteAnnotations("pontoonProbing")
	texts, err := tester.Edited()
	if err != nil {
		return err
	}
	for name, text := range texts {
		if err := replaceLink(filepath.Join(tester.Dir, name), []byte(text)); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(tester.Dir, probePrefix+"switch.go"), []byte("package "+tester.Name+probeSwitch), 0o666)
}

// keepDaemons returns shell commands that copy the servers' programs from where labrun test has built
// them to where the tests of a lab find them, if they run in dir.
func keepDaemons(tree *labtree.Tree, dir string) (commands string, err error) {
	for _, daemon := range tree.Daemons() {
		program := strings.TrimSuffix(tree.DaemonFile(daemon), ".go")
		fromTests, _ := filepath.Rel(tree.Dir, program) // both are absolute
		kept := filepath.Join(dir, fromTests)
		if err := os.MkdirAll(filepath.Dir(kept), 0o777); err != nil {
			return "", err
		}
		commands += shell.Join("cp", shell.Operand(fromTests), kept) + " || exit\n"
	}
	return commands, nil
}

// workingDir returns a new directory below work with the files that the tree's tests find around them.
func workingDir(tree *labtree.Tree, work string) (string, error) {
	root := filepath.Join(work, "run")
	if filepath.Base(tree.Src) != "src" {
		root = filepath.Join(root, "src") // the harness of 2026 looks for this name
	}
	return mirror.ReadWorkdir(tree.Src, tree.Dir).CopyTo(root)
}
