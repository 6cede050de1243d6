// Package newcmd is the command labrun new, which writes the skeleton of a Raft, or the textbook Raft.
package newcmd

import (
	"context"
	"embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/shell"
	"pontoon.dev/labrun/internal/textbook"
)

//go:embed rust
var skeleton embed.FS

// destinations maps the skeleton's files to their paths in a project. They have other names here,
// so that cargo and git do not read them as a part of Pontoon.
var destinations = map[string]string{"manifest.toml": "Cargo.toml", "gitignore": ".gitignore", "lib.rs": "src/lib.rs", "README.md": "README.md"}

const help = `usage: labrun new rust DIR
       labrun new textbook DIR

The first form writes a Cargo project with the skeleton of a Raft, which labrun test runs
under the lab's Go tests. The second writes a complete Raft in Go, for the exercises of
labrun guide. DIR is created, or must not contain any of the new files.

`

// Command runs labrun new.
func Command(_ context.Context, args []string) error {
	flags := flag.NewFlagSet("labrun new", flag.ContinueOnError)
	given := flags.String("root", "", "Pontoon checkout, as in labrun test")
	words, err := cli.ParseMixed(flags, help, args)
	switch {
	case err != nil:
		return err
	case len(words) != 2 || words[1] == "":
		return errors.New("labrun new needs a language and one directory, as in: labrun new rust my-raft")
	case words[0] == "textbook":
		return writeTextbook(words[1])
	}
	root, err := checkout.Files(*given)
	if err != nil {
		return err
	}
	if words[0] != "rust" {
		return fmt.Errorf("there is no skeleton for %q, only for rust; labrun new textbook writes a complete Raft in Go; for other languages, see %s", words[0], filepath.Join(root, "include", "pontoon_lab.h"))
	}
	files, err := projectFiles(root)
	if err != nil {
		return err
	}
	dir := words[1]
	if err := write(dir, files); err != nil {
		return err
	}
	fmt.Printf("Created a Rust Raft without a solution in %s. Read its README.md, and then run:\n\n", dir)
	fmt.Printf("    %s\n    labrun test 3A\n", shell.Join("cd", shell.Operand(dir)))
	if _, err := exec.LookPath("cargo"); err != nil {
		fmt.Fprintln(os.Stderr, "\nlabrun: the tests need cargo, which is not on PATH: install Rust from https://rustup.rs")
	}
	return nil
}

func writeTextbook(dir string) error {
	files := map[string][]byte{}
	for name, text := range textbook.Classic() {
		files[name] = []byte(text)
	}
	if err := write(dir, files); err != nil {
		return err
	}
	fmt.Printf("Created the textbook Raft in %s. To run the bundled tests on it:\n\n", dir)
	fmt.Printf("    %s\n", shell.Join("labrun", "test", "-impl", dir))
	return nil
}

// projectFiles returns the skeleton and a copy of the crate pontoon-lab, by their paths in the
// project. With the copy, the project builds on any machine, also without labrun.
func projectFiles(root string) (map[string][]byte, error) {
	files := map[string][]byte{}
	var errs []error
	add := func(to string, from fs.FS, name string) {
		text, err := fs.ReadFile(from, name)
		files[to], errs = text, append(errs, err)
	}
	for name, to := range destinations {
		add(to, skeleton, path.Join("rust", name))
	}
	crate := os.DirFS(filepath.Join(root, "rust", "lab"))
	sources, _ := fs.Glob(crate, "src/*.rs") // the pattern is valid
	for _, name := range append(sources, "Cargo.toml") {
		add(path.Join("pontoon-lab", name), crate, name)
	}
	add("pontoon-lab/LICENSE", os.DirFS(root), "LICENSE")
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("%s lacks the crate pontoon-lab: %w", root, err)
	}
	return files, nil
}

// write writes nothing if any of the files exists.
func write(dir string, files map[string][]byte) error {
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s already exists, so nothing was written: name a new directory", filepath.Join(dir, name))
		} else if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cannot create a project in %s: %w", dir, errors.Unwrap(err))
		}
	}
	for _, name := range names {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
			return err
		}
		if err := os.WriteFile(file, files[name], 0o666); err != nil {
			return err
		}
	}
	return nil
}
