// Package skeleton keeps go test from spending minutes on a package that is not written yet.
package skeleton

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// untouched has the fingerprint of each skeleton's package, one in a line.
const untouched = `kvraft 2c67c6b3252b3e19
kvraft1 e7220d4360724677
kvraft1/rsm 8f9cfe684687f38d
kvsrv 1909b808b7578b8f
kvsrv1 76b349ac052a4974
kvsrv1/lock de8c5e5414fd452b
shardctrler 6d293850414565a9
shardkv e03cdef0a716a5ce
shardkv1 8bc584dbc40382f7
`

var selectsTests = regexp.MustCompile(`^--?test\.(run|skip|list|bench|fuzz)(=|$)`)

// Notice says that file is a skeleton, and that command runs its tests on Pontoon. It also fails the
// process if that is about to run all tests of the file's package, and the package has not been edited.
func Notice(file, command string) {
	fmt.Fprintln(os.Stderr, file, "is only a skeleton, so its tests fail until you write it.")
	fmt.Fprintln(os.Stderr, "  To run them on Pontoon, in the repository's root:", command)
	// go test runs in the directory of the tested package, which may only have imported this skeleton.
	if runsAllTests(os.Args[1:]) && isUntouched(path.Dir(file), os.DirFS(".")) {
		fmt.Fprintln(os.Stderr, "  No test was run. To run them on the skeleton: go test -run .")
		os.Exit(1)
	}
}

func runsAllTests(args []string) bool {
	isFromGoTest := slices.Contains(args, "-test.paniconexit0")
	return isFromGoTest && !slices.ContainsFunc(args, selectsTests.MatchString)
}

func isUntouched(pkg string, dir fs.FS) bool {
	line, err := fingerprint(pkg, dir)
	return err == nil && strings.Contains(untouched, line)
}

// fingerprint covers the Go files in and below dir, because a lab may begin in a subdirectory.
func fingerprint(pkg string, dir fs.FS) (string, error) {
	hash := sha256.New()
	err := fs.WalkDir(dir, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" {
			return err
		}
		text, err := fs.ReadFile(dir, name)
		hash.Write(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
		return err
	})
	return fmt.Sprintf("%s %.8x", pkg, hash.Sum(nil)), err
}
