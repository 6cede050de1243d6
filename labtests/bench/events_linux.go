package main

import (
	"github.com/prometheus/procfs"
	"github.com/prometheus/procfs/blockdevice"
	"golang.org/x/sys/unix"
)

// machineEvents counts the TCP segments of the whole machine, and the flushes of the disk that has dir.
// Concurrent syncs can share a flush.
func machineEvents(dir string) metrics {
	events := metrics{}
	if self, err := procfs.Self(); err == nil {
		if snmp, err := self.Snmp(); err == nil && snmp.OutSegs != nil {
			events[segments.Key] = *snmp.OutSegs
		}
	}
	var stat unix.Stat_t
	devices, err := blockdevice.NewDefaultFS()
	if err != nil || unix.Stat(dir, &stat) != nil {
		return events
	}
	disks, _ := devices.ProcDiskstats()
	for _, disk := range disks {
		if unix.Mkdev(disk.MajorNumber, disk.MinorNumber) == stat.Dev && disk.FlushRequestsCompleted > 0 {
			events[flushes.Key] = float64(disk.FlushRequestsCompleted)
		}
	}
	return events
}

func processEvents(pid int) metrics {
	events := metrics{}
	if process, err := procfs.NewProc(pid); err == nil {
		if io, err := process.IO(); err == nil {
			events[ioCalls.Key] = float64(io.SyscR + io.SyscW)
		}
	}
	threads, _ := procfs.AllThreads(pid)
	for _, thread := range threads {
		if status, err := thread.NewStatus(); err == nil {
			events[wakeups.Key] += float64(status.VoluntaryCtxtSwitches)
		}
	}
	return events
}
