package main

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pontoon.dev/labrun/internal/cli"
)

func printVersion(o options) error {
	version, err := developmentVersion(o)
	if err == nil {
		fmt.Println(version)
	}
	return err
}

// developmentVersion returns the default version of make dist. Its time puts the versions in order.
// Its hash separates builds of one commit for other platforms or with another compiler.
func developmentVersion(o options) (string, error) {
	hash := sha256.New()
	for _, dir := range published {
		files, err := moduleFiles(o, dir)
		if err != nil {
			return "", err
		}
		for _, name := range slices.Sorted(maps.Keys(files)) {
			fmt.Fprintf(hash, "%x %s/%s\n", sha256.Sum256(files[name]), dir, name)
		}
	}
	// Without the h, a hash of digits with a leading zero would be an invalid version.
	return fmt.Sprintf("v%s-dev.%s.h%.6x", cli.Release, sourceTime(o.root).Format("20060102150405"), hash.Sum(nil)), nil
}

// sourceTime returns the time of the checked-out commit. For files that are not exactly a commit it
// returns the current time, so that go get takes the latest edit.
func sourceTime(root string) time.Time {
	now := time.Now().UTC().Truncate(time.Second)
	changes, ok := askGit(root, "status", "--porcelain", "--untracked-files=normal")
	if !ok || changes != "" {
		return now
	}
	date, _ := askGit(root, "log", "-1", "--no-show-signature", "--format=%cI")
	committed, err := time.Parse(time.RFC3339, strings.TrimSpace(date))
	if err != nil {
		return now
	}
	return committed.UTC()
}

// ignoredFiles returns the files below dir that git ignores, such as an editor's. They are relative to dir.
func ignoredFiles(root, dir string) []string {
	names, _ := askGit(root, "-C", dir, "ls-files", "-z", "--others", "--ignored", "--exclude-standard")
	return strings.Split(names, "\x00")
}

// askGit returns the output of a git command, and false if root is not a clone that git can read.
// A plain copy of the source builds too.
func askGit(root string, args ...string) (output string, ok bool) {
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		return "", false
	}
	text, err := exec.Command("git", append([]string{"--no-optional-locks", "-C", root}, args...)...).Output()
	return string(text), err == nil
}
