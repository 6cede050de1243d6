//go:build linux && selftest

package disktest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// failure is a write that the disk fails. A start allocates the log's next MiB, and a segment has 16 MiB.
type failure struct {
	before   []int // the sizes of earlier writes, after the 100 kB that follow each start
	size     int
	fault    string // without fallocate, a server leaves the blocks as if it had been killed
	isMapped bool   // another process maps the log, so that it cannot be evicted
}

// The short run takes the first two.
var failures = []failure{
	{before: []int{900_000}, size: 60_000, fault: "fallocate:retval=0"},
	{before: []int{900_000}, size: 60_000, isMapped: true},
	{size: 100},
	{before: []int{3000}, size: 5000},
	{before: []int{940_000}, size: 20_000},
	{before: []int{850_000}, size: 400_000},
	{before: []int{1_200_000}, size: 100},
	{before: []int{1_200_000}, size: 300_000, fault: "fallocate:retval=0"},
	{before: []int{1_200_000}, size: 4096, isMapped: true},
	{size: 9 << 20},                                 // begins a segment
	{before: []int{9 << 20, 8 << 20}, size: 60_000}, // after two changes of segment
}

// After each failure the servers restart without a reboot and acknowledge more writes, which must survive a power cut.
func TestFailedSync(t *testing.T) {
	selected := failures
	if testing.Short() {
		selected = failures[:2]
	}
	onEachFileSystem(t, "one", "ext4 xfs btrfs", func(m *machine) { m.survive(selected, 1) })
	onEachFileSystem(t, "three", "ext4", func(m *machine) { m.survive(selected, 3) })
}

func (m *machine) survive(failures []failure, size int) {
	m.flags = []string{"-snapshot-bytes", "4MiB"}
	m.fault = failures[0].fault
	m.format()
	m.bootstrap(mnt, size)
	resume := func() {
		m.startAll(mnt, size)
		m.expect(m.written)
		m.write(10, 10_000)
	}
	resume()
	remounts, cuts := 0, 0
	for i, f := range failures {
		unmap := m.inject(f)
		if !isWritable() { // the failure has reached the journal
			unmap()
			m.unmount()
			m.mount()
			remounts++
		}
		m.fault = failures[(i+1)%len(failures)].fault
		resume()
		unmap()
		if i%4 == 1 || i == len(failures)-1 { // starts are slow, and a later cut exposes the same loss
			m.cutPower()
			resume()
			cuts++
		}
	}
	m.Logf("%d failed writes, %d remounts, %d cuts, %d acknowledged writes", len(failures), remounts, cuts, m.written)
}

// inject leaves the servers stopped and the disk working.
func (m *machine) inject(f failure) (unmap func()) {
	for _, size := range f.before {
		m.write(1, size)
	}
	m.expect(m.written) // the followers have caught up
	unmap = func() {}
	if f.isMapped {
		unmap = m.mapLogs()
	}
	syscall.Sync() // so that the journal has nothing to write
	m.failWrites()
	if m.tryWrite(f.size) == nil {
		m.Fatalf("%+v: a write is acknowledged although the disk fails", f)
	}
	m.heal()
	m.await(func() error {
		for _, s := range m.servers {
			if s.hasExited.Load() {
				return nil
			}
		}
		return fmt.Errorf("%+v: no server has exited", f)
	})
	m.killAll()
	return unmap
}

func (m *machine) mapLogs() (unmap func()) {
	var mappings [][]byte
	paths, _ := filepath.Glob(mnt + "/*/log/log-*")
	for _, path := range paths {
		file, err := os.Open(path)
		m.must(err)
		mapping, err := syscall.Mmap(int(file.Fd()), 0, 16<<20, syscall.PROT_READ, syscall.MAP_SHARED|syscall.MAP_POPULATE)
		m.must(errors.Join(err, file.Close()))
		mappings = append(mappings, mapping)
	}
	unmap = func() {
		for _, mapping := range mappings {
			syscall.Munmap(mapping)
		}
		mappings = nil
	}
	m.Cleanup(unmap)
	return unmap
}

func isWritable() bool {
	file, err := os.CreateTemp(mnt, "probe")
	return err == nil && errors.Join(file.Sync(), file.Close()) == nil
}

func TestFrozenAndFull(t *testing.T) {
	onEachFileSystem(t, "one", "ext4", func(m *machine) {
		m.format()
		m.bootstrap(mnt, 1)
		m.write(1, 100)
		m.run("fsfreeze", "--freeze", mnt)
		err := m.tryWrite(100)
		m.run("fsfreeze", "--unfreeze", mnt)
		if err == nil {
			m.Fatal("a write is acknowledged although the file system is frozen")
		}
		m.write(1, 100)

		m.run("sh", "-ec", `cd $0; head -c 3M /dev/zero >spare; fallocate -l $(($(df --output=avail . | tail -n1) - 8192))K filler
			cat /dev/zero >rest || rm spare; sync -f .`, mnt)
		for m.tryWrite(50_000) == nil {
			if m.written > 1000 {
				m.Fatal("the disk does not fill up")
			}
		}
		m.killAll()
		m.must(os.Remove(mnt + "/filler"))
		syscall.Sync()
		m.startAll(mnt, 1)
		m.write(50, 10_000)
		m.cutPower()
		m.startAll(mnt, 1)
		m.expect(m.written)
		m.Logf("%d acknowledged writes", m.written)
	})
}
