package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The two Rafts.
const (
	pontoon = "pontoon"
	own     = "own"
)

const defaultVersion = "3.6"

// version is the chosen version of etcd.
var version = defaultVersion

// modfiles names the .mod and .sum files that pin each version.
var modfiles = map[string]string{"3.6": "go", "3.7": "etcd37"}

const etcdPath = "go.etcd.io/etcd/"

// failpoints are the folders of etcd's server that have places where the
// robustness suite stops or kills it.
var failpoints = []string{"etcdserver", "lease", "lease/leasehttp", "storage/backend", "storage/mvcc", "storage/wal", "etcdserver/api/v3rpc", "etcdserver/api/membership", "etcdserver/api/snap"}

// module is a main module that requires etcd and its tests. The go command runs
// in it, on one of the two Rafts.
type module struct {
	dir   string
	flags []string // for go build and go test: what puts Pontoon under it
}

// newModule makes the module, afresh, from the go.mod in this program's folder.
func newModule(root, raft string, failing bool) (*module, error) {
	m := &module{dir: filepath.Join(root, raft)}
	if failing {
		m.dir += "-failpoints"
	}
	if err := os.MkdirAll(m.bin(), 0o777); err != nil {
		return nil, err
	}
	for _, extension := range []string{".mod", ".sum"} {
		text, err := os.ReadFile(modfiles[version] + extension)
		if err == nil {
			err = os.WriteFile(filepath.Join(m.dir, "go"+extension), text, 0o666)
		}
		if err != nil {
			return nil, err
		}
	}
	if version == "3.7" {
		if err := m.dropCacheTests(); err != nil {
			return nil, err
		}
	}
	if failing {
		if err := m.addFailpoints(); err != nil {
			return nil, err
		}
	}
	if raft == own {
		return m, nil
	}
	m.flags = []string{"-modfile=" + filepath.Join(m.dir, ".pontoon", "go.mod")}
	said, err := command("..", "go", "run", "./cmd/pontoon-etcd", m.dir).Output()
	if err != nil {
		return nil, fmt.Errorf("pontoon-etcd: %w", err)
	}
	first, _, _ := strings.Cut(string(said), " In ")
	fmt.Println(first)
	return m, nil
}

func (m *module) bin() string { return filepath.Join(m.dir, "bin") }

// build makes etcd's three programs.
func (m *module) build() error {
	for name, path := range map[string]string{"etcd": "server/v3", "etcdctl": "etcdctl/v3", "etcdutl": "etcdutl/v3"} {
		args := append([]string{"build", "-o", filepath.Join(m.bin(), name)}, m.flags...)
		if err := command(m.dir, "go", append(args, etcdPath+path)...).Run(); err != nil {
			return fmt.Errorf("%s does not build: %w", name, err)
		}
	}
	return nil
}

// replaceByCopy replaces one of etcd's modules by a writable copy, and returns its directory.
func (m *module) replaceByCopy(name string) (string, error) {
	path := etcdPath + name + "/v3"
	if err := command(m.dir, "go", "mod", "download", path).Run(); err != nil {
		return "", fmt.Errorf("downloading %s failed: %w", path, err)
	}
	from, err := command(m.dir, "go", "list", "-m", "-f", "{{.Dir}}", path).Output()
	if err != nil {
		return "", fmt.Errorf("%s was not found: %w", path, err)
	}
	to := filepath.Join(m.dir, name)
	if err := os.RemoveAll(to); err != nil {
		return "", err
	}
	if err := os.CopyFS(to, os.DirFS(strings.TrimSpace(string(from)))); err != nil {
		return "", err
	}
	return to, command(m.dir, "go", "mod", "edit", "-replace="+path+"=./"+name).Run()
}

// dropCacheTests leaves out the tests of etcd's client-side cache. They need the module
// go.etcd.io/etcd/cache/v3, and without it their whole package would not compile.
func (m *module) dropCacheTests() error {
	tests, err := m.replaceByCopy("tests")
	if err != nil {
		return err
	}
	return os.Remove(filepath.Join(tests, "integration", "cache_test.go"))
}

// addFailpoints replaces etcd's server by a copy in which gofail has turned the
// comments that name failpoints into code.
func (m *module) addFailpoints() error {
	server, err := m.replaceByCopy("server")
	if err != nil {
		return err
	}
	args := []string{"run", "go.etcd.io/gofail", "enable"}
	for _, folder := range failpoints {
		args = append(args, filepath.Join(server, folder))
	}
	if err := command(m.dir, "go", args...).Run(); err != nil {
		return fmt.Errorf("gofail: %w", err)
	}
	return nil
}

// command is a command in a folder, with its complaints on our standard error.
func command(dir, name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOWORK=off")
	cmd.Stderr = os.Stderr
	return cmd
}
