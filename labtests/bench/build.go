package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// goCommand returns a go command that runs in dir and writes its errors to standard error.
func goCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "GOWORK=off"), os.Stderr
	return cmd
}

// goBuild compiles a program against a checkout's library. Go's cache does not notice a changed
// library, so its hash goes into the link flags.
func goBuild(ctx context.Context, dir, program, checkout string, args ...string) (string, error) {
	library, err := os.ReadFile(filepath.Join(checkout, "go-shim/internal/core/lib/libpontoon.a"))
	if err != nil {
		return "", fmt.Errorf("%w: run make shimlib in that checkout", err)
	}
	hash := fmt.Sprintf("-ldflags=-X pontoon.dev/go-shim/internal/core.LibHash=%x", sha256.Sum256(library))
	if err := goCommand(ctx, dir, append([]string{"build", "-buildvcs=false", "-o", program, hash}, args...)...).Run(); err != nil {
		return "", fmt.Errorf("go build in %s: %w", dir, err)
	}
	return program, nil
}

// buildServer compiles a program of the directory servers with the go-shim of a checkout.
func buildServer(name, checkout string) func(context.Context, string) (string, error) {
	return func(ctx context.Context, work string) (string, error) {
		program, args := filepath.Join(work, name+"-server"), []string{"-tags=dragonboat", "./" + name}
		if checkout != thisCheckout {
			program += "-" + fileName(checkout)
			modfile := program + ".mod"
			if err := errors.Join(copyFile(serversDir+"/go.mod", modfile), copyFile(serversDir+"/go.sum", program+".sum")); err != nil {
				return "", err
			}
			replace := "-replace=pontoon.dev/go-shim=" + filepath.Join(checkout, "go-shim")
			if err := goCommand(ctx, serversDir, "mod", "edit", replace, modfile).Run(); err != nil {
				return "", fmt.Errorf("go mod edit: %w", err)
			}
			args = append([]string{"-modfile=" + modfile}, args...)
		}
		return goBuild(ctx, serversDir, program, checkout, args...)
	}
}

func buildPontoonKV(checkout string) func(context.Context, string) (string, error) {
	return func(ctx context.Context, work string) (string, error) {
		program := filepath.Join(work, "pontoon-kv")
		if checkout != thisCheckout {
			program += "-" + fileName(checkout)
		}
		return goBuild(ctx, checkout+pontoonKVDir, program, checkout, ".")
	}
}

// buildEtcd has the etcd suite build etcd on a Raft: pontoon or own.
func buildEtcd(raft string) func(context.Context, string) (string, error) {
	return func(ctx context.Context, work string) (string, error) {
		out, err := goCommand(ctx, thisCheckout+"/go-shim/etcd/suite", "run", ".", "-work", work, "-raft", raft, "build").Output()
		if err != nil {
			return "", fmt.Errorf("building etcd: %w", err)
		}
		_, dir, found := strings.Cut(string(out), "etcdutl are in ")
		if !found {
			return "", fmt.Errorf("the etcd suite did not name the directory of its programs: %q", out)
		}
		return filepath.Join(strings.TrimSpace(dir), "etcd"), nil
	}
}

func findRedis(context.Context, string) (string, error) {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		return "", errors.New("redis-server is not on PATH: install it, or leave redis out of -systems")
	}
	return program, nil
}

func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o666)
}

// fileName turns a row's or system's name into part of a file name.
func fileName(name string) string { return strings.ReplaceAll(strings.Trim(name, "/"), "/", "_") }
