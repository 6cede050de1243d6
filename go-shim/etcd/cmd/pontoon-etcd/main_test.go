package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// write makes a folder with files: name and text in turn.
func write(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		if err := os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

const (
	head    = "module example.com/program\n\ngo 1.23\n\n"
	program = `package main

import (
	"fmt"

	"go.etcd.io/raft/v3"
)

func main() {
	storage := raft.NewMemoryStorage()
	node := raft.StartNode(&raft.Config{ID: 7, ElectionTick: 10, HeartbeatTick: 1, Storage: storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256}, []raft.Peer{{ID: 7}})
	defer node.Stop()
	ready := <-node.Ready()
	fmt.Println(len(ready.Entries), ready.Entries[0].Type)
}
`
)

// A program that knows nothing of Pontoon builds on it, and without the flag on
// etcd's own Raft.
func TestProgramBuildsOnPontoon(t *testing.T) {
	if _, err := findCheckout(); err != nil {
		t.Fatal(err)
	}
	for version, files := range map[string]string{"3.6": "../../go", "3.7": "../../raft37"} {
		t.Run(version, func(t *testing.T) { buildOnBothRafts(t, files) })
	}
}

// buildOnBothRafts takes the program's requirements from the adapter's files.mod and files.sum.
func buildOnBothRafts(t *testing.T, files string) {
	sums, err := os.ReadFile(files + ".sum")
	if err != nil {
		t.Fatal(err)
	}
	modfile, err := os.ReadFile(files + ".mod")
	if err != nil {
		t.Fatal(err)
	}
	dir := write(t, "main.go", program, "go.sum", string(sums), "go.mod", string(modfile))
	if _, err := goCommand(dir, "mod", "edit", "-module=example.com/program", "-droprequire="+shimPath, "-dropreplace="+shimPath); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time in place of the first
		said, err := run(dir)
		if err != nil || !strings.Contains(said, "go build -modfile="+filepath.Join(dir, ".pontoon", "go.mod")) {
			t.Fatal(said, err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, folder, "raft", "rafttest", "network.go")); err != nil {
		t.Errorf("the copy lacks the package rafttest: %v", err)
	}
	for _, flags := range [][]string{{"-modfile=.pontoon/go.mod"}, nil} {
		build := exec.Command("go", append(append([]string{"build", "-o", "program"}, flags...), ".")...)
		build.Dir = dir
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", flags, err, out)
		}
		symbols, err := exec.Command("go", "tool", "nm", filepath.Join(dir, "program")).Output()
		if err != nil {
			t.Fatal(err)
		}
		if found := strings.Contains(string(symbols), "pontoon_make"); found != (flags != nil) {
			t.Errorf("with the flags %v Pontoon's core is in the program: %v", flags, found)
		}
		if out, err := exec.Command(filepath.Join(dir, "program")).Output(); err != nil || string(out) != "1 EntryConfChange\n" {
			t.Errorf("with the flags %v the program prints %q, %v", flags, out, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range []struct{ name, dir, says string }{
		{"no directory", "/nowhere", "there is no directory"},
		{"no module", t.TempDir(), "has no go.mod"},
		{"another program", write(t, "go.mod", head), "does not use go.etcd.io/raft/v3"},
		{"an unsupported version", write(t, "go.mod", head+"require go.etcd.io/raft/v3 v3.7.0-rc.1\n"), "only the releases of 3.6 and 3.7"},
		{"a fork", write(t, "go.mod", head+"require go.etcd.io/raft/v3 v3.6.0\n\nreplace go.etcd.io/raft/v3 => ./mine\n", "mine", ""), "already replaces"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := run(c.dir); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("run said %v", err)
			}
			if _, err := os.Stat(filepath.Join(c.dir, folder)); err == nil {
				t.Error("something was written")
			}
		})
	}
}

func TestWithoutCgo(t *testing.T) {
	t.Setenv("CGO_ENABLED", "0")
	if _, err := run(write(t, "go.mod", head)); err == nil || !strings.Contains(err.Error(), "install a C compiler") {
		t.Errorf("run said %v", err)
	}
}

func TestProgramWithAnOlderVersionOfPontoonsDependencyBuilds(t *testing.T) {
	dir := write(t, "main.go", program, "text.go", "package main\n\nimport _ \"golang.org/x/text/transform\"\n",
		"go.mod", head+"require go.etcd.io/raft/v3 v3.6.0\n\nrequire golang.org/x/text v0.14.0\n")
	if _, err := goCommand(dir, "mod", "tidy"); err != nil {
		t.Fatal(err)
	}
	if said, err := run(dir); err != nil {
		t.Fatal(said, err)
	}
	if _, err := goCommand(dir, "build", "-modfile=.pontoon/go.mod", "-o", "program", "."); err != nil {
		t.Error(err)
	}
}

func TestProgramKeepsItsGodebugDefaults(t *testing.T) {
	for _, own := range []string{"", "godebug default=go1.21\n", "godebug panicnil=1\n"} {
		dir := write(t, "main.go", program, "go.mod", head+own+"require go.etcd.io/raft/v3 v3.6.0\n")
		if _, err := goCommand(dir, "mod", "tidy"); err != nil {
			t.Fatal(err)
		}
		if said, err := run(dir); err != nil {
			t.Fatal(said, err)
		}
		defaults := func(modfile string) string {
			out, err := goCommand(dir, "list", "-modfile="+modfile, "-f", "{{.DefaultGODEBUG}}", ".")
			if err != nil {
				t.Fatal(err)
			}
			return string(out)
		}
		if got, want := defaults(".pontoon/go.mod"), defaults("go.mod"); got != want {
			t.Errorf("%q: the defaults on Pontoon are %q, want %q", own, got, want)
		}
	}
}
