// Package textbook holds a Raft in the usual student style. The benchmark measures it, the guide
// quotes it, and tests plant bugs in it.
//
// The sources belong to a lab's package raft, so they are in _raft, which the go command ignores.
// They import from the module 6.5840. api_classic.go is for labs until 2024 and api_tester1.go for
// later ones; a tree needs exactly one of the two.
package textbook

import (
	"embed"
	"io/fs"
)

//go:embed _raft/*.go
var sources embed.FS

// Classic returns the texts of the Raft for the labs of 2023 and 2024, by file name.
func Classic() map[string]string {
	texts := map[string]string{}
	names, _ := fs.Glob(Files(), "*.go") // the pattern is valid
	for _, name := range names {
		text, _ := fs.ReadFile(Files(), name) // it is embedded
		texts[name] = string(text)
	}
	delete(texts, "api_tester1.go")
	return texts
}

// Files returns the directory with the Raft's Go files.
func Files() fs.FS {
	files, err := fs.Sub(sources, "_raft")
	if err != nil {
		panic(err) // the name is a constant
	}
	return files
}
