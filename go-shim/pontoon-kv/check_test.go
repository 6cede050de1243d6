package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// run runs a command of pontoon-kv to its end, and returns all that it printed.
func run(program string, input []byte, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, program, args...)
	command.Env, command.Stdin = append(os.Environ(), "PONTOON_KV_SERVER=1"), bytes.NewReader(input)
	output, err := command.CombinedOutput()
	return string(output), err
}

func runCheck(path string) (string, error) { return run(os.Args[0], nil, "check", path) }

// fileHashes returns the hash of each file below dir.
func fileHashes(t *testing.T, dir string) map[string][32]byte {
	hashes := map[string][32]byte{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

// editFile replaces the content of the one file that matches pattern. nil content removes the file.
func editFile(t *testing.T, pattern string, edit func([]byte) []byte) {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	if len(paths) != 1 {
		t.Fatalf("%s matches %q", pattern, paths)
	}
	content, err := os.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	if content = edit(content); content == nil {
		err = os.Remove(paths[0])
	} else {
		err = os.WriteFile(paths[0], content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// flipTwoBits flips the bits that the checksum of store format 1 misses, in the padding value.
func flipTwoBits(content []byte) []byte {
	at := (bytes.Index(content, bytes.Repeat([]byte("p"), 32)) + 7) &^ 7
	content[at+7] ^= 0x80
	content[at+11] ^= 0x04
	return content
}

func TestCheckAcceptsEveryFormatAndChangesNothing(t *testing.T) {
	for _, name := range fixtures {
		dir := unpackFixture(t, name)
		before := fileHashes(t, dir)
		if output, err := runCheck(dir); err != nil || !strings.Contains(output, "log: in order") || !strings.Contains(output, ".snapshot: in order") {
			t.Errorf("%s: %v\n%s", name, err, output)
		}
		if !maps.Equal(before, fileHashes(t, dir)) {
			t.Errorf("%s: check has changed the directory", name)
		}
	}
}

func TestCheckRejectsCorruptFiles(t *testing.T) {
	for _, c := range []struct {
		name, pattern, want string
		edit                func([]byte) []byte
	}{
		{"missing snapshot", "snapshots/*", "not there", func([]byte) []byte { return nil }},
		{"truncated snapshot", "snapshots/*", ".snapshot", func(b []byte) []byte { return b[:len(b)-1] }},
		{"two bits in the snapshot", "snapshots/*", ".snapshot", flipTwoBits},
		{"two bits in the log", "log/log-*", "log-1 is corrupt", flipTwoBits},
	} {
		dir := unpackFixture(t, "store2")
		editFile(t, filepath.Join(dir, c.pattern), c.edit)
		if output, err := runCheck(dir); err == nil || !strings.Contains(output, c.want) || strings.Contains(output, "in order") {
			t.Errorf("%s: %v\n%s", c.name, err, output)
		}
	}
}

func TestCheckNamesTheIDFileThatTheNextStartWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	p := c.all[0]
	want := fmt.Sprint(c.serverID(p))
	for _, content := range [][]byte{nil, {}} { // missing, and then empty
		p.kill()
		editFile(t, filepath.Join(p.folder, "id"), func([]byte) []byte { return content })
		output, err := runCheck(p.folder)
		c.must(err)
		_, named, _ := strings.Cut(output, "the next start writes ")
		c.start(p)
		c.expect(p, "SET stock 9", "+OK")
		if id, err := os.ReadFile(strings.TrimSuffix(named, ".\n")); strings.TrimSpace(string(id)) != want {
			t.Errorf("the file has %q (%v), and check has printed:\n%s", id, err, output)
		}
	}
}
