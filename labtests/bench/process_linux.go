package main

import (
	"errors"
	"runtime"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// processAttributes also make a server exit if the benchmark is killed.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// processUsage has a resolution of 10 ms for CPU time.
func processUsage(pid int) (resources, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return resources{}, err
	}
	stat, statErr := process.Stat()
	status, statusErr := process.NewStatus()
	return resources{stat.CPUTime(), float64(status.VmRSS) / 1e6, float64(status.VmHWM) / 1e6}, errors.Join(statErr, statusErr)
}

// watchOthers returns a function that reports the share of the machine that other processes have
// used since. The caller's children must have exited by then.
func watchOthers() func() float64 {
	began, before := time.Now(), othersSeconds()
	return func() float64 {
		return min(1, max(0, othersSeconds()-before)/time.Since(began).Seconds()/float64(runtime.NumCPU()))
	}
}

// othersSeconds is the machine's CPU time in processes, less this process and its finished children.
func othersSeconds() float64 {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	stat, err := fs.Stat()
	if err != nil {
		return 0
	}
	seconds := stat.CPUTotal.User + stat.CPUTotal.Nice + stat.CPUTotal.System
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var used syscall.Rusage
		if syscall.Getrusage(who, &used) == nil {
			seconds -= time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
		}
	}
	return seconds
}
