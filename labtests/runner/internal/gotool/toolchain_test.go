package gotool

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// switchingGo is a go command of version $INSTALLED that follows GOTOOLCHAIN. Its
// module is a file "needs" that names a toolchain.
const switchingGo = `
version=$INSTALLED
case $GOTOOLCHAIN in go*) version=${GOTOOLCHAIN%+*};; esac
case $GOTOOLCHAIN in *auto) [ ! -f needs ] || read -r version <needs;; esac
[ "$version" != go1.99.0 ] || { echo "go: download $version:" >&2; echo "toolchain not available" >&2; exit 1; }
echo '{"GOVERSION":"'$version'","GOROOT":"/'$version'"}'`

func TestToolchainSelection(t *testing.T) {
	for _, c := range []struct {
		installed, setting, needs string
		selected                  string // empty: the installed one
		fails                     string
	}{
		{installed: "go1.27.1", setting: "auto"},
		{installed: "go1.27.0", setting: "local"},
		{installed: "go1.24.9", setting: "go1.27.0", selected: "go1.27.0"},
		{installed: "go1.27.0", setting: "auto", needs: "go1.27.1", selected: "go1.27.1"},
		{installed: "go1.24.9", setting: "auto", needs: "go1.27.1", selected: "go1.27.1"},
		{installed: "go1.27.1", setting: "auto", needs: "go1.99.0", fails: "go: download go1.99.0: toolchain not available"},
		{installed: "go1.27.1", setting: "go1.26.0", fails: "is go1.26.0, which is too old: put GOTOOLCHAIN=auto before this command"},
		{installed: "go1.26.8", setting: "auto", fails: "is go1.26.8, which is too old: put GOTOOLCHAIN=go1.27.5 before this command"},
		{installed: "go1.26.8", setting: "go1.27.5", selected: "go1.27.5"},
		{installed: "go1.21.0", setting: "local", fails: "too old: put GOTOOLCHAIN=go1.27.5 before"},
		{installed: "go1.20.14", fails: "is go1.20.14, which is too old: install Go 1.27"},
		{installed: "", setting: "auto", fails: "is older than go1.16"},
	} {
		t.Run(c.installed+","+c.setting+","+c.needs, func(t *testing.T) {
			dir := t.TempDir()
			if c.needs != "" {
				if err := os.WriteFile(filepath.Join(dir, "needs"), []byte(c.needs+"\n"), 0o666); err != nil {
					t.Fatal(err)
				}
			}
			fakePath(t, map[string]string{"go": switchingGo})
			t.Setenv("INSTALLED", c.installed)
			t.Setenv("GOTOOLCHAIN", c.setting)
			t.Setenv("GOROOT", "/installed")
			before := os.Getenv("PATH")

			path, err := FindGo(dir)
			if c.fails != "" {
				if err == nil || !strings.Contains(err.Error(), c.fails) {
					t.Errorf("got %v, want %q", err, c.fails)
				}
				return
			}
			got := [...]string{path, os.Getenv("PATH"), os.Getenv("GOTOOLCHAIN"), os.Getenv("GOROOT")}
			want := [...]string{before + "/go", before, c.setting, "/installed"}
			if bin := "/" + c.selected + "/bin"; c.selected != "" {
				want = [...]string{bin + "/go", bin + ":" + before, "local", ""}
			}
			if err != nil || got != want {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		})
	}
}
