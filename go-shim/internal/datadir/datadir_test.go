package datadir

import (
	"os"
	"testing"

	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/volume"
)

func TestIDOfAnInterruptedStartBecomesDurable(t *testing.T) {
	for _, hasFailedSync := range []bool{false, true} {
		dir := Dir(t.TempDir())
		disk := simdisk.New(string(dir), 1<<20)
		defer volume.Mount(string(dir), disk)()
		file, err := os.Create(dir.IDFile())
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		disk.Write(file, []byte("7"))
		if hasFailedSync {
			disk.FailSync(1)
			disk.Sync(file)
		}
		err = dir.Pin().SetID(7)
		if id, _ := dir.ID(); err != nil || id != 7 || !disk.IsDurable("id") {
			t.Errorf("failed sync %t: SetID returns %v, the ID is %d, durable %t", hasFailedSync, err, id, disk.IsDurable("id"))
		}
	}
}

func TestSpareIDFileShowsThatTheLogIsLost(t *testing.T) {
	dir := Dir(t.TempDir())
	if err := os.WriteFile(dir.IDFile()+spareSuffix, []byte("7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := dir.HasLog(); err == nil {
		t.Error("the directory counts as empty")
	}
}
