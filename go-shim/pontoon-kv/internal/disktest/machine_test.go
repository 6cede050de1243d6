//go:build linux && selftest

package disktest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

const (
	mnt       = "/mnt"          // the file system under test
	scratch   = "/dev/shm/test" // files that no fault affects
	device    = "/dev/mapper/disk"
	diskBytes = 512 << 20
)

func TestMain(m *testing.M) {
	if line, _ := os.ReadFile("/proc/cmdline"); !strings.Contains(string(line), "pontoon_guest") {
		fmt.Println("These tests break block devices: run them with make test-disks.")
		os.Exit(2)
	}
	os.Setenv("DM_DISABLE_UDEV", "1")
	m.Run()
}

type fileSystem struct{ name, kind, mkfs, options string }

const mkfsExt4 = "mkfs.ext4 -q -b 4096 -N 2048 -E nodiscard,lazy_itable_init=0,lazy_journal_init=1"

var fileSystems = []fileSystem{
	{"ext4", "ext4", mkfsExt4, ""},
	{"xfs", "xfs", "mkfs.xfs -q -K", ""},
	{"btrfs", "btrfs", "mkfs.btrfs -q -K", "nodiscard"},
	{"writeback", "ext4", mkfsExt4, "data=writeback"},
}

// machine is one disk, and the servers that share it.
type machine struct {
	*testing.T
	fs      fileSystem
	loop    string // the device below the one that injects faults
	servers map[int]*server
	flags   []string // for the servers
	fault   string   // what strace injects into the servers that start, as SYSCALL:EFFECT
	written int      // the number of acknowledged writes
	mark    func(event string)
}

// onEachFileSystem runs a test with a new disk for each file system. The short run takes only the sampled ones.
func onEachFileSystem(t *testing.T, name, sampled string, test func(*machine)) {
	for _, fs := range fileSystems {
		if testing.Short() && !strings.Contains(sampled, fs.name) {
			continue
		}
		t.Run(name+"/"+fs.name, func(t *testing.T) {
			m := &machine{T: t, fs: fs, servers: map[int]*server{}, mark: func(string) {}}
			m.must(errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)))
			m.loop = m.newLoop("disk")
			m.run("dmsetup", "create", "disk", "--notable")
			t.Cleanup(func() {
				m.killAll()
				syscall.Unmount(mnt, 0)
				m.run("dmsetup", "remove", "--retry", "disk")
			})
			m.heal()
			test(m)
		})
	}
}

func (m *machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *machine) run(args ...string) string {
	m.Helper()
	output, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		m.Fatalf("%v: %v: %s", args, err, output)
	}
	return strings.TrimSpace(string(output))
}

// newImage creates or empties a sparse file of the disk's size.
func (m *machine) newImage(name string) *os.File {
	file, err := os.Create(scratch + "/" + name)
	m.must(err)
	m.must(file.Truncate(diskBytes))
	return file
}

func (m *machine) newLoop(name string) string {
	image := m.newImage(name)
	defer image.Close()
	loop := m.run("losetup", "-f", "--show", image.Name())
	m.Cleanup(func() { m.run("losetup", "-d", loop) })
	return loop
}

// setTarget changes how the device behaves, without syncing its file system.
func (m *machine) setTarget(target, arguments string) {
	m.run("dmsetup", "load", "disk", "--table", fmt.Sprintf("0 %d %s %s %s", diskBytes/512, target, m.loop, arguments))
	m.run("dmsetup", "resume", "--nolockfs", "disk")
}

func (m *machine) heal()       { m.setTarget("linear", "0") }
func (m *machine) failWrites() { m.setTarget("flakey", "0 0 999 1 error_writes") }

func (m *machine) format() {
	m.run(append(strings.Fields(m.fs.mkfs), device)...)
	m.mount()
}

func (m *machine) mount() {
	m.Helper()
	m.must(syscall.Mount(device, mnt, m.fs.kind, 0, m.fs.options))
}

func (m *machine) unmount() {
	m.Helper()
	m.killAll()
	m.await(func() error { return syscall.Unmount(mnt, 0) })
}

// cutPower loses the page cache and the servers.
func (m *machine) cutPower() {
	m.setTarget("flakey", "0 0 999 1 drop_writes")
	m.unmount()
	m.heal()
	m.mount()
}
