package main

import (
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/mod/semver"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, root, name, text string) {
	t.Helper()
	path := filepath.Join(root, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o777))
	must(t, os.WriteFile(path, []byte(text), 0o666))
}

// smallClone returns options for a new repository. Each call makes the same commit.
func smallClone(t *testing.T) options {
	o := fakeLibraries(t, "linux-amd64/libpontoon.a", "linux-arm64/libpontoon.a")
	o.root = t.TempDir()
	o.platforms = []string{"linux-amd64"}
	writeFile(t, o.root, "LICENSE", "license")
	writeFile(t, o.root, ".gitignore", "*.out")
	for _, dir := range published {
		writeFile(t, o.root, dir+"/go.mod", "module pontoon.dev/"+dir)
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_AUTHOR_DATE", "2020-01-02T03:04:05+01:00")
	t.Setenv("GIT_COMMITTER_DATE", "2020-01-02T03:04:05+01:00")
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com commit -m test"} {
		git := exec.Command("git", strings.Fields(args)...)
		git.Dir = o.root
		must(t, git.Run())
	}
	return o
}

// publishDefault publishes the development version, and returns it.
func publishDefault(t *testing.T, o options) string {
	t.Helper()
	var err error
	o.version, err = developmentVersion(o)
	must(t, err)
	must(t, publishModules(o))
	return o.version
}

func proxyFiles(t *testing.T, o options) contents {
	files := contents{}
	must(t, files.add(os.DirFS(o.out), "."))
	return files
}

func TestSameCommitGivesTheSameProxy(t *testing.T) {
	first, second := smallClone(t), smallClone(t)
	writeFile(t, second.root, "go-shim/metrics/cover.out", "ignored by git")
	version := publishDefault(t, first)
	if !strings.Contains(version, "-dev.20200102020405.h") {
		t.Errorf("%s does not have the commit's time", version)
	}
	for range 2 {
		again := publishDefault(t, second)
		if again != version || !reflect.DeepEqual(proxyFiles(t, first), proxyFiles(t, second)) {
			t.Errorf("%s differs from %s", again, version)
		}
	}
}

func TestOtherContentsGetAnotherVersionAndKeepTheEarlierOnes(t *testing.T) {
	o := smallClone(t)
	committed := publishDefault(t, o)
	o.platforms = []string{"linux-arm64"}
	otherPlatform := publishDefault(t, o)
	writeFile(t, o.root, "go-shim/new.go", "package shim")
	edited := publishDefault(t, o)
	must(t, os.RemoveAll(filepath.Join(o.root, ".git")))
	withoutGit := publishDefault(t, o)
	if committed == otherPlatform || semver.Compare(edited, otherPlatform) <= 0 {
		t.Errorf("the versions are %s, %s and %s", committed, otherPlatform, edited)
	}
	files := proxyFiles(t, o)
	for _, version := range []string{committed, otherPlatform, edited, withoutGit} {
		const dir = "pontoon.dev/go-shim/@v/"
		if files[dir+version+".zip"] == nil || files[dir+version+".info"] == nil {
			t.Errorf("%s is gone", version)
		}
	}
}

func TestLatestIsTheLastBuild(t *testing.T) {
	o := smallClone(t)
	for _, step := range [][2]string{
		{"v0.1.0", "v0.1.0"},
		{"v0.1.5-dev.2", "v0.1.5-dev.2"},
		{"v0.1.5-dev.1", "v0.1.5-dev.1"},
		{"v0.1.5", "v0.1.5-dev.1\nv0.1.5"},
	} {
		o.version = step[0]
		must(t, publishModules(o))
		if list := string(proxyFiles(t, o)["pontoon.dev/go-shim/@v/list"]); list != step[1]+"\n" {
			t.Errorf("after %s, the list is %q", o.version, list)
		}
	}
}

func TestNamedVersionIsReplacedWithAWarning(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	o := smallClone(t)
	must(t, publishModules(o))
	before := proxyFiles(t, o)
	writeFile(t, o.root, "go-shim/pontoon-kv/new.go", "package main")
	must(t, publishModules(o))
	if strings.Count(logged.String(), "already exists with other contents") != 1 {
		t.Errorf("the log is %q", &logged)
	}
	if reflect.DeepEqual(before, proxyFiles(t, o)) {
		t.Error("the proxy has not changed")
	}
}
