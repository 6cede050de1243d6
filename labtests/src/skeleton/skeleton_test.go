//go:build selftest

package skeleton

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestFingerprintsAreCurrent(t *testing.T) {
	want := ""
	for line := range strings.Lines(untouched) {
		pkg := strings.Fields(line)[0]
		current, err := fingerprint(pkg, os.DirFS(filepath.Join("..", pkg)))
		if err != nil {
			t.Fatal(err)
		}
		want += current + "\n"
	}
	if untouched != want {
		t.Errorf("a skeleton's package has changed: set the constant untouched to these lines:\n%s", want)
	}
}

func TestOnlyAFullRunOfAnUntouchedSkeletonStops(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../shardctrler")); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "tests")
	if out, err := exec.Command("go", "test", "-vet=off", "-c", "-o", binary, "../shardctrler").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	expect := func(stops bool, flag string) {
		t.Helper()
		cmd := exec.Command(binary, "-test.paniconexit0", "-test.count=0", flag)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if (err != nil) != stops || !strings.Contains(string(out), "make test-4A") {
			t.Errorf("%s: %v: %s", flag, err, out)
		}
	}
	expect(true, "-test.v=true")
	expect(false, "-test.run=.")
	expect(false, "-test.list=.")
	if err := os.WriteFile(filepath.Join(dir, "mine.go"), []byte("package shardctrler\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	expect(false, "-test.v=true")
}
