package main

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// backupFixture is a backup in format 1 of the fixture store2. Never rewrite this file.
const backupFixture = "testdata/format1.backup"

func runRestore(backup []byte, dir string) (string, error) {
	return run(os.Args[0], backup, "restore", "-", dir)
}

func readFixture(t *testing.T) []byte {
	backup, err := os.ReadFile(backupFixture)
	if err != nil {
		t.Fatal(err)
	}
	return backup
}

func TestReleasedBackupRestoresCompletely(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new", "data")
	if output, err := runRestore(readFixture(t), dir); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for _, path := range []string{backupFixture, dir} {
		if output, err := runCheck(path); err != nil || !strings.Contains(output, "in order") {
			t.Errorf("check %s: %v\n%s", path, err, output)
		}
	}
	filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s is not private: %v", path, err)
		}
		return nil
	})
	db, _ := loadDatabase(t, dir)
	checkFixtureContent(t, backupFixture, db)
}

func TestBadBackupRestoresNothing(t *testing.T) {
	good := readFixture(t)
	for want, backup := range map[string][]byte{
		"truncated after 0 bytes":         {},
		"truncated after 100 of":          good[:164],
		"truncated in the final checksum": good[:len(good)-1],
		"state does not match":            flipTwoBits(slices.Clone(good)),
		"does not begin with":             []byte("REDIS0011"),
	} {
		dir := t.TempDir()
		for _, target := range []string{dir, filepath.Join(dir, "new")} {
			output, err := runRestore(backup, target)
			if left, unreadable := os.ReadDir(dir); err == nil || !strings.Contains(output, want) || len(left) > 0 || unreadable != nil {
				t.Errorf("restore, want %q: %v, left %v\n%s", want, err, left, output)
			}
		}
		if output, err := run(os.Args[0], backup, "check", "-"); err == nil || !strings.Contains(output, want) {
			t.Errorf("check, want %q: %v\n%s", want, err, output)
		}
	}
}

func TestRestoreKeepsExistingData(t *testing.T) {
	dir := unpackFixture(t, "store1")
	before := fileHashes(t, dir)
	if output, err := runRestore(readFixture(t), dir); err == nil || !strings.Contains(output, "is not empty") || !maps.Equal(before, fileHashes(t, dir)) {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestInterruptedRestoreIsRejected(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "restore.part"), 0o700); err != nil {
		t.Fatal(err)
	}
	listen := free(t)
	for _, args := range [][]string{
		{"check", dir},
		{"recover", dir},
		{"restore", backupFixture, dir},
		{"-data", dir, "-insecure", "-listen", listen, "-clients", free(t), "-peers", listen},
	} {
		output, err := run(os.Args[0], nil, args...)
		if left, _ := os.ReadDir(dir); err == nil || !strings.Contains(output, "was interrupted") || len(left) != 1 {
			t.Errorf("%q: %v, left %v\n%s", args, err, left, output)
		}
	}
}

func TestNewFileAppearsOnlyWhenComplete(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "backup")
	err := writeNewFile(path, func(w io.Writer) error {
		io.WriteString(w, "half")
		return io.ErrUnexpectedEOF
	})
	if left, _ := os.ReadDir(dir); !errors.Is(err, io.ErrUnexpectedEOF) || len(left) > 0 {
		t.Errorf("a failed write: %v, left %v", err, left)
	}
	err = writeNewFile(path, func(io.Writer) error { return os.WriteFile(path, []byte("other"), 0o600) })
	if content, _ := os.ReadFile(path); err == nil || string(content) != "other" {
		t.Errorf("a file that appeared meanwhile has %q: %v", content, err)
	}
}

func TestBackupCommand(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	p, path := c.all[0], c.path("backup", 0)
	large := strings.Repeat("many-chunks\xff", 50_000)
	c.expect(p, "SET large "+large, "+OK")
	if output, err := run(os.Args[0], nil, "backup", p.clients, path); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	backup, err := os.ReadFile(path)
	c.must(err)
	if v, _ := c.databaseIn(bytes.NewReader(backup)).get([]byte("large")); string(v.data) != large {
		t.Errorf("the backup has %d of %d bytes", len(v.data), len(large))
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup is not private: %v, %v", info, err)
	}
	fails := func(path, want string) {
		t.Helper()
		before, _ := filepath.Glob(c.path("backup", 0) + "*")
		output, err := run(os.Args[0], nil, "backup", p.clients, path)
		if after, _ := filepath.Glob(c.path("backup", 0) + "*"); err == nil || !strings.Contains(output, want) || !slices.Equal(before, after) {
			t.Errorf("want %q: %v, left %q\n%s", want, err, after, output)
		}
	}
	fails(path, "exists")

	redirected, err := os.Create(c.path("redirected", 0))
	c.must(errors.Join(err, redirected.Chmod(0o644)))
	defer redirected.Close()
	command := exec.Command(os.Args[0], "backup", p.clients, "-")
	command.Env, command.Stdout = append(os.Environ(), "PONTOON_KV_SERVER=1"), redirected
	c.must(command.Run())
	if info, err := redirected.Stat(); err != nil || info.Mode().Perm() != 0o600 || info.Size() < int64(len(large)) {
		t.Errorf("the backup on standard output is not complete and private: %v, %v", info, err)
	}

	// A server without a majority cannot know that it has every acknowledged write.
	killAll(c.all[1:])
	fails(path+".second", "no leader is known")

	p.kill()
	c.must(os.WriteFile(c.path("password", 0), []byte("secret"), 0o600))
	c.start(p, "-password-file", c.path("password", 0))
	c.expect(p, "PING", "NOAUTH")
	fails(path+".third", "NOAUTH")
}
