//go:build ignore

// Record replaces the recordings in testdata.
package main

import (
	"log"
	"os"
	"os/exec"
	"path/filepath"

	"pontoon.dev/labrun/internal/textbook/planted"
)

// script runs with the planted Raft in $RAFT. Its first test is meant to fail.
const script = `
record() {
	name=$1; shift
	go run pontoon.dev/labrun test "$@" -seed 1 -trace "$RAFT/$name" -out "$RAFT/out"
	gzip -9n "$RAFT/$name"/*.trace && mv "$RAFT/$name"/*.gz "testdata/$name.trace.gz" || exit
}
BUG=small-commit-quorum record planted -impl "$RAFT" -run TestFailNoAgree2B
record elections -impl pontoon -run TestManyElections2A
record clients kvraft -impl pontoon -run TestOnePartition3A
record snapshots kvraft -impl pontoon -run TestSnapshotRPC3B
`

func main() {
	if err := record(); err != nil {
		log.Fatal(err)
	}
}

func record() error {
	files, err := planted.Files()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "planted")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			return err
		}
	}
	shell := exec.Command("bash", "-c", script)
	shell.Env, shell.Stdout, shell.Stderr = append(os.Environ(), "RAFT="+dir), os.Stdout, os.Stderr
	return shell.Run()
}
