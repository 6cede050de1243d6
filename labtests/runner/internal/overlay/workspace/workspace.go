// Package workspace lets a lab tree import Pontoon's modules: through a go.work file, or through a
// GOPATH if the tree is not a module. Nothing is written to the tree.
package workspace

import (
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// The paths of Pontoon's modules that a lab may import.
const (
	ShimModule   = "pontoon.dev/go-shim"
	InjectModule = "pontoon.dev/inject"
	PeersModule  = "pontoon.dev/peers"
)

// IsPontoons reports whether an import path is in one of those modules.
func IsPontoons(path string) bool {
	return slices.ContainsFunc([]string{ShimModule, InjectModule, PeersModule}, func(module string) bool { return strings.HasPrefix(path, module) })
}

// git refuses to speak of a checkout that is another user's, and go would give up
// on that.
const goFlags = "GOFLAGS=-vet=off -buildvcs=false"

// Write writes into the directory work what a tree needs to import these packages of Pontoon's
// modules. Shim is the directory of [ShimModule].
//
// It returns the environment settings for go. Every setting is explicit: a student's
// GO111MODULE=off of 2020, or GOFLAGS kept by go env -w, would reach go otherwise.
func Write(tree *labtree.Tree, shim, work string, imports []string) (env []string, err error) {
	// The tree's own go.work is copied, because go writes a go.work.sum next to it.
	needed := len(imports) > 0 || tree.WorkFile != ""
	labtests := filepath.Join(filepath.Dir(shim), "labtests")
	inject := filepath.Join(labtests, "inject")
	if tree.Layout == labtree.Modules {
		file, with := "off", []string{shim, inject}
		if slices.ContainsFunc(imports, func(path string) bool { return strings.HasPrefix(path, PeersModule) }) {
			with = append(with, filepath.Join(labtests, "peers"))
		}
		if needed {
			file = filepath.Join(work, "go.work")
			err = writeWorkFile(file, tree, with...)
		}
		return []string{"GOWORK=" + file, "GO111MODULE=on", goFlags}, err
	}
	gopath := filepath.Join(work, "gopath")
	if needed {
		if gopath, err = link(shim, ShimModule, gopath); err != nil {
			return nil, err
		}
		if err := linkInGopath(gopath, InjectModule, inject); err != nil {
			return nil, err
		}
	}
	if tree.Layout == labtree.Relative {
		// Relative imports work only outside of GOPATH.
		return gopathEnv(tree, gopath)
	}
	own, err := GoPath(tree, filepath.Join(work, treeGoPath))
	if err != nil {
		return nil, err
	}
	// The tree comes second: go install would write to the first.
	return gopathEnv(tree, gopath, own)
}

const treeGoPath = "tree-gopath"

// ImportedSrc returns the directory in which go finds the packages that a tree imports from itself.
func ImportedSrc(tree *labtree.Tree, work string) (string, error) {
	if !tree.LacksSrc() {
		return tree.Src, nil
	}
	gopath, err := GoPath(tree, filepath.Join(work, treeGoPath))
	return filepath.Join(gopath, "src"), err
}
