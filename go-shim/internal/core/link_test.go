package core

import (
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each configuration links its own library, or compiles the one file that says
// why it cannot.
func TestBuildConstraintsSelectLibrary(t *testing.T) {
	for _, c := range []struct {
		platform, tag string
		cgo           bool
		file, library string
	}{
		{"linux/amd64", "", true, "link.go", "-lpontoon_linux_amd64"},
		{"linux/arm64", "", true, "link.go", "-lpontoon_linux_arm64"},
		{"darwin/amd64", "", true, "link.go", "-lpontoon_darwin_amd64"},
		{"darwin/arm64", "", true, "link.go", "-lpontoon_darwin_arm64"},
		{"darwin/arm64", "", false, "nocgo.go", ""},
		{"windows/amd64", "", false, "platform.go", ""},
		{"windows/amd64", "", true, "platform.go", ""},
		{"linux/riscv64", "", true, "platform.go", ""},
		{"android/arm64", "", true, "platform.go", ""},
		{"ios/arm64", "", true, "platform.go", ""},
		{"freebsd/amd64", "pontoon_external", true, "", ""},
		{"freebsd/amd64", "pontoon_external", false, "nocgo.go", ""},
		{"linux/amd64", "pontoon_external", true, "", ""},
		{"windows/amd64", "pontoon_none", false, "", ""},
	} {
		context := build.Default
		context.GOOS, context.GOARCH, _ = strings.Cut(c.platform, "/")
		context.CgoEnabled, context.BuildTags = c.cgo, []string{c.tag}
		core, err := context.ImportDir(".", 0)
		if err != nil {
			t.Fatal(err)
		}
		files := slices.DeleteFunc(core.GoFiles, func(name string) bool {
			return !slices.Contains([]string{"link.go", "nocgo.go", "platform.go"}, name)
		})
		lib, _ := context.ImportDir("lib", 0) // fails if no file is selected
		libraries := slices.DeleteFunc(lib.CgoLDFLAGS, func(flag string) bool { return !strings.HasPrefix(flag, "-lpontoon") })
		if strings.Join(files, " ") != c.file || strings.Join(libraries, " ") != c.library {
			t.Errorf("%+v: got files %v and libraries %v", c, files, libraries)
		}
	}
}

func TestBuildWithoutCgoPrintsOnlyTheRemedy(t *testing.T) {
	cmd := exec.Command("go", "build", "-tags=", ".")
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	if err == nil || strings.Count(string(out), ".go:") != 1 || !strings.Contains(string(out), "set CC to a cross compiler") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestMissingLibraryIsNamedBeforeLinking(t *testing.T) {
	source, err := os.ReadFile("lib/lib.go")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "lib.go")
	if err := os.WriteFile(file, source, 0o666); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-tags=", file)
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "library for this platform is missing") {
		t.Errorf("%v\n%s", err, out)
	}
}
