package main

import (
	"fmt"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// seccompRequest and seccompResponse are the kernel's seccomp_notif and seccomp_notif_resp.
type seccompRequest struct {
	id uint64
	_  [72]byte
}

type seccompResponse struct {
	id uint64
	_  [16]byte // zeros make the system call return 0 without being executed
}

// intercept makes the syncs of each process that the calling goroutine starts wait for d. The filter belongs to the
// goroutine's thread, which exits with it.
func (d *syncDelay) intercept() error {
	runtime.LockOSThread()
	const load, jumpIfEqual, end = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: load}, // the number of the system call
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: end, K: unix.SECCOMP_RET_ALLOW},
		{Code: end, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("giving up new privileges for a seccomp filter: %w", err)
	}
	// Without WAIT_KILLABLE_RECV, a signal would restart the delay. Without SPEC_ALLOW, some kernels slow the process down.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("installing the seccomp filter that delays syncs, which needs Linux 5.19: %w", errno)
	}
	go d.serve(listener)
	return nil
}

// serve lets each sync succeed after its delay, until no process has the filter. Concurrent syncs wait concurrently.
// It waits in ppoll, because Go's timers can be a millisecond late.
func (d *syncDelay) serve(listener uintptr) {
	defer unix.Close(int(listener))
	type heldSync struct {
		id    uint64
		began time.Time
	}
	var held []heldSync
	for {
		var limit *unix.Timespec
		if len(held) > 0 {
			waited := time.Since(held[0].began)
			rest := time.Duration(d.delay.Load()) - waited
			if rest <= 0 {
				d.count.Add(1)
				d.total.Add(int64(waited))
				response := seccompResponse{id: held[0].id}
				_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &response) // fails if the process was killed
				held = held[1:]
				continue
			}
			limit = new(unix.NsecToTimespec(int64(rest)))
		}
		polled := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		_, _ = unix.Ppoll(polled, limit, nil) // an interrupted call reports no event
		if polled[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var request seccompRequest
		if polled[0].Revents&unix.POLLIN != 0 && ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &request) == 0 {
			held = append(held, heldSync{request.id, time.Now()})
		}
	}
}

func ioctl[T any](fd, operation uintptr, argument *T) unix.Errno {
	for {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, operation, uintptr(unsafe.Pointer(argument))); errno != unix.EINTR {
			return errno
		}
	}
}
