// Package bench measures Rafts beside each other. Every row is a process of its
// own, the implementations take turns in it, and what counts are the ratios
// between runs that followed each other.
//
// Most rows need a probe, a test that is compiled into package raft of a lab
// tree next to whatever implements Raft there. The tree is a copy made of links.
// labrun test compiles it, as it compiles the lab's own tests, and each Pontoon
// checkout is built with its own labrun: see builder.
package bench

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/mirror"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// The probe consists of Go files for a lab's package raft,
// so they lie in directories that go does not look into. They are written for a
// tree whose imports begin with fileImports.
//
//go:embed _probe/*.go _probe_kv/*.go
var treeFiles embed.FS

const fileImports = `"6.5840/`

// writeFiles writes the Go files of a directory into another one, with prefix
// before their names and with the imports of a tree. Of the files that are there
// once for each shape of the lab's interface, it takes the one for the tree.
func writeFiles(from fs.FS, to, prefix string, tree *labtree.Tree) error {
	names, err := fs.Glob(from, "*.go")
	if err != nil {
		return err
	}
	for _, name := range names {
		if !fitsYear(name, tree.Year) {
			continue
		}
		text, err := fs.ReadFile(from, name)
		if err != nil {
			return err
		}
		if err := writeFile(to, prefix+name, adaptNames(string(text), tree)); err != nil {
			return err
		}
	}
	return nil
}

// writeFile writes a Go file. The probe's imports get names that the package around it cannot have declared.
func writeFile(dir, name, text string) (err error) {
	if strings.HasPrefix(name, probePrefix) {
		if text, err = rewrite.PrefixImports(text); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666)
}

func embedded(dir string) fs.FS {
	files, err := fs.Sub(treeFiles, dir)
	if err != nil {
		panic(err) // dir is a constant
	}
	return files
}

// probePrefix is before the names of the probe's files, so that they are no lab's.
const probePrefix = "pontoon_probe_"

// copyTree copies a tree below dir, with the probe in the package to measure.
func copyTree(tree *labtree.Tree, dir string) (*labtree.Tree, error) {
	to, err := mirror.WithNeighbors(tree, dir)
	if err != nil {
		return nil, err
	}
	if err := muteForProbe(to); err != nil {
		return nil, err
	}
	if tree.OfRaft() {
		return to, errors.Join(
			writeFiles(embedded("_probe"), to.Dir, probePrefix, tree), writeFile(to.Dir, probePrefix+"shape_test.go", probeShape(tree)))
	}
	if err := writeFiles(embedded("_probe_kv"), to.Dir, probePrefix, tree); err != nil {
		return nil, err
	}
	shared, err := treeFiles.ReadFile("_probe/machine_test.go")
	if err != nil {
		return nil, err
	}
	text := strings.Replace(string(shared), "package raft", "package kvraft", 1)
	return to, writeFile(to.Dir, probePrefix+"machine_test.go", text)
}

// useStudentService replaces the key/value service of a copied tree by a student's,
// which knows only what every Raft of the labs has.
func useStudentService(root string, tree *labtree.Tree) error {
	names, err := labtree.GoFiles(tree.Dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") && !slices.Contains(tree.Harness, name) {
			if err := os.Remove(filepath.Join(tree.Dir, name)); err != nil {
				return err
			}
		}
	}
	return writeFiles(os.DirFS(filepath.Join(root, "labtests", "fixtures", "kvraft")), tree.Dir, "", tree)
}

// checkTree says why a tree cannot be measured, if it cannot.
func checkTree(tree *labtree.Tree) error {
	if err := tree.Supported(); err != nil {
		return fmt.Errorf("cannot measure in this tree: %w", err)
	}
	if tree.Make == nil {
		return fmt.Errorf("cannot measure in this tree: %w", tree.Modified)
	}
	return nil
}
