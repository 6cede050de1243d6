// Command dist builds the Go parts of an installation or a release. dist.sh and
// labrun's build.sh run it:
//
//	dist labrun [flags]   labrun as a single file
//	dist modules [flags]  a directory that serves as a Go module proxy
//	dist version [flags]  prints the default version of those modules
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"strings"
)

// options are the flags of all commands. Paths are absolute.
type options struct {
	root, libraries, version, out string
	platforms                     []string
	listsPackages                 bool
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	commands := map[string]func(options) error{
		"labrun": buildLabrun, "modules": publishModules, "version": printVersion,
	}
	if len(args) == 0 || commands[args[0]] == nil {
		return errors.New("usage: dist labrun|modules|version [flags]")
	}
	var o options
	flags := flag.NewFlagSet("dist "+args[0], flag.ExitOnError)
	flags.StringVar(&o.root, "root", "", "the Pontoon checkout")
	flags.StringVar(&o.libraries, "libraries", "", "the directory with the libraries, in one subdirectory per platform")
	flags.StringVar(&o.version, "version", "", "the version of the result")
	flags.StringVar(&o.out, "o", "", "the file or directory to write")
	flags.BoolVar(&o.listsPackages, "v", false, "for labrun, print the names of packages as they are compiled")
	platforms := flags.String("platform", runtime.GOOS+"-"+runtime.GOARCH, "OS-ARCH; for modules, several separated by spaces")
	_ = flags.Parse(args[1:]) // exits on an error
	o.platforms = strings.Fields(*platforms)
	if o.root == "" || o.libraries == "" || len(o.platforms) == 0 {
		return errors.New("-root, -libraries and -platform must not be empty")
	}
	if o.out == "" && args[0] != "version" {
		return errors.New("-o must not be empty")
	}
	return commands[args[0]](o)
}

// contents maps slash-separated file names to the data of the files.
type contents map[string][]byte

// add reads the file or directory name of from. It follows symbolic links to
// files, and leaves out build products: libraries, plugins and test binaries.
func (c contents) add(from fs.FS, name string) error {
	return fs.WalkDir(from, name, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && entry.Name() == "target" { // cargo's
			return fs.SkipDir
		}
		if err != nil || entry.IsDir() {
			return err
		}
		switch path.Ext(name) {
		case ".a", ".so", ".test":
			return nil
		}
		c[name], err = fs.ReadFile(from, name)
		return err
	})
}
