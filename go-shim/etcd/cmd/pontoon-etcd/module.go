package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	raftPath  = "go.etcd.io/raft/v3"
	getServer = "go get go.etcd.io/etcd/server/v3@v3.7.4"
)

// module is the user's main module.
type module struct {
	root      string // where its go.mod is
	raft      string // raft/v3 in Go's module cache
	version   string // of raft/v3
	minor     string // the key in versionFiles
	workspace bool   // a go.work is in force, which excludes -modfile
}

// findModule asks the go command about the module in dir, and refuses one that
// Pontoon cannot be put under.
func findModule(dir string) (*module, error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("there is no directory %s", dir)
	}
	var env struct{ GOMOD, GOWORK, CGO_ENABLED string }
	if err := ask(&env, dir, "env", "-json", "GOMOD", "GOWORK", "CGO_ENABLED"); err != nil {
		return nil, err
	}
	if env.GOMOD == "" || env.GOMOD == os.DevNull {
		return nil, fmt.Errorf("%s has no go.mod. To try etcd itself, make one there: go mod init try && %s", dir, getServer)
	}
	if env.CGO_ENABLED != "1" {
		return nil, errors.New("Pontoon's core is a C library: install a C compiler such as gcc, and unset CGO_ENABLED or set it to 1")
	}
	m := &module{root: filepath.Dir(env.GOMOD), workspace: env.GOWORK != "" && env.GOWORK != "off"}
	return m, m.findRaft()
}

// findRaft finds raft/v3 in the module cache, in the version that the module uses.
func (m *module) findRaft() error {
	var raft struct {
		Version, Dir string
		Replace      *struct{ Path string }
	}
	if err := ask(&raft, m.root, "list", "-mod=readonly", "-m", "-json", raftPath); err != nil {
		if strings.Contains(err.Error(), "not a known dependency") {
			return fmt.Errorf("%s does not use %s, so there is no Raft to replace. etcd's server does: %s", filepath.Join(m.root, "go.mod"), raftPath, getServer)
		}
		return err
	}
	if raft.Replace != nil {
		return fmt.Errorf("%s already replaces %s by %s: take that line out first", filepath.Join(m.root, "go.mod"), raftPath, raft.Replace.Path)
	}
	parts := strings.SplitN(strings.TrimPrefix(raft.Version, "v"), ".", 3)
	m.minor = strings.Join(parts[:min(2, len(parts))], ".")
	if versionFiles[m.minor] == "" || strings.Contains(raft.Version, "-") {
		return fmt.Errorf("the module uses %s %s, but Pontoon supports only the releases of 3.6 and 3.7: run go get %s@v3.7.0, or for etcd's server %s", raftPath, raft.Version, raftPath, getServer)
	}
	if raft.Dir == "" { // not fetched yet
		if err := ask(&raft, m.root, "mod", "download", "-json", raftPath); err != nil {
			return err
		}
	}
	m.raft, m.version = raft.Dir, raft.Version
	return nil
}

// describe tells the user what was done and how to go on.
func (m *module) describe() string {
	prefix, flags := "", "-modfile="+filepath.Join(m.root, folder, "go.mod")
	if strings.Contains(flags, " ") {
		flags = "'" + flags + "'"
	}
	if m.workspace {
		prefix = "GOWORK=off "
	}
	if _, err := os.Stat(filepath.Join(m.root, "vendor")); err == nil {
		flags += " -mod=mod"
	}
	return fmt.Sprintf(`%s is a copy of %s %s with Pontoon's Raft in it. In %s,
  %sgo build %s …
builds on it, as do go run and go test. Without the flag they build on etcd's own Raft, as before.`,
		filepath.Join(m.root, folder, "raft"), raftPath, m.version, m.root, prefix, flags)
}

// ask runs the go command in dir and decodes its JSON.
func ask(answer any, dir string, args ...string) error {
	out, err := goCommand(dir, args...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, answer)
}

// goCommand runs the go command in dir and returns its output. The user's flags
// are left out: they may name the very go.mod that is being written.
func goCommand(dir string, args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOFLAGS=")
	if args[0] != "env" {
		cmd.Env = append(cmd.Env, "GOWORK=off")
	}
	var words bytes.Buffer
	cmd.Stderr = &words
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, bytes.TrimSpace(words.Bytes()))
	}
	return out, nil
}
