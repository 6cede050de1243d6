//go:build linux && selftest

package disktest

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"os"
	"syscall"
	"unsafe"
)

const sectorBytes, pageBytes = 512, 4096

// block is at most a page of a write.
type block struct {
	offset int64
	data   []byte
}

// cut is a power cut just before a flush completes, and what had been acknowledged by then.
type cut struct {
	flushed, issued       int // numbers of blocks
	writes                int
	isInitialized, isDone bool
}

// record runs a scenario on dm-log-writes, which logs the block writes, the flushes and the marks in order.
func (m *machine) record(s scenario) ([]block, []cut) {
	m.setTarget("log-writes", m.newLoop("log"))
	m.format()
	m.mark = m.writeMark
	if s.prepare != nil {
		s.prepare(m)
	}
	m.run("sync", "-f", mnt)
	m.mark("begin")
	s.run(m)
	m.mark("done")
	m.mark = func(string) {}
	m.unmount()
	m.heal() // completes the log
	return m.readLog()
}

// writeMark is "dmsetup message", but fast enough to come before the next flush.
func (m *machine) writeMark(event string) {
	const targetMessage, version, headerBytes = 0xc138fd0e, 4, 312 // from linux/dm-ioctl.h
	var request [512]byte
	binary.LittleEndian.PutUint32(request[0:], version)
	binary.LittleEndian.PutUint32(request[12:], uint32(len(request)))
	binary.LittleEndian.PutUint32(request[16:], headerBytes)
	copy(request[48:], "disk")
	copy(request[headerBytes+8:], "mark "+event)
	control, err := os.Open("/dev/mapper/control")
	m.must(err)
	defer control.Close()
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, control.Fd(), targetMessage, uintptr(unsafe.Pointer(&request))); errno != 0 {
		m.Fatal(errno)
	}
}

// readLog returns a cut for each flush after the mark "begin", and a last one at the mark "done".
func (m *machine) readLog() (blocks []block, cuts []cut) {
	const flush, forced, discard, marked = 1, 2, 4, 8
	file, err := os.Open(scratch + "/log")
	m.must(err)
	defer file.Close()
	log, buffer, zeros := bufio.NewReaderSize(file, 1<<20), make([]byte, pageBytes), make([]byte, pageBytes)
	read := func(size int64) []byte {
		if _, err := io.ReadFull(log, buffer[:size]); err != nil {
			m.Fatal(err)
		}
		return buffer[:size]
	}
	read(sectorBytes) // the superblock
	var now cut
	isUsed := map[int64]bool{} // by page; mkfs writes many zeros that need no replay
	for {
		header := read(sectorBytes)
		field := func(i int) int64 { return int64(binary.LittleEndian.Uint64(header[8*i:])) }
		offset, size, flags := field(0)*sectorBytes, field(1)*sectorBytes, field(2)
		now.issued = len(blocks)
		if flags&marked != 0 {
			switch string(header[32:][:field(3)]) {
			case "begin":
				cuts = nil
			case "initialized":
				now.isInitialized = true
			case "write":
				now.writes++
			case "done":
				now.issued, now.isDone = now.flushed, true
				return blocks, append(cuts, now)
			}
		}
		for end := offset + size; offset < end && flags&discard == 0; {
			data := read(min(end-offset, pageBytes-offset%pageBytes))
			if isUsed[offset/pageBytes] || !bytes.HasPrefix(zeros, data) {
				isUsed[offset/pageBytes] = true
				blocks = append(blocks, block{offset, bytes.Clone(data)})
			}
			offset += int64(len(data))
		}
		if flags&(flush|forced) != 0 && len(blocks) > now.flushed {
			cuts = append(cuts, now)
			now.flushed = len(blocks)
		}
	}
}

// replay rebuilds the disk as a cut leaves it. A torn cut keeps a random half of the blocks that were not flushed.
func (m *machine) replay(blocks []block, c cut, isTorn bool) {
	image := m.newImage("disk")
	defer image.Close()
	for i, b := range blocks[:c.issued] {
		if i < c.flushed || (isTorn && rand.N(2) == 0) {
			if _, err := image.WriteAt(b.data, b.offset); err != nil {
				m.Fatal(err)
			}
		}
	}
}
