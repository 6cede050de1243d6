// Package pluginabi calls a shared library that implements include/pontoon_lab.h. A process has
// one such library. If it fails, crashes, starts a thread or does not return, the process prints
// one message and exits.
//
// Importing the package replaces pthread_create on Linux, so only test programs may import it.
package pluginabi

/*
#cgo linux LDFLAGS: -ldl -lpthread
#include "glue.h"
*/
import "C"

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
	"unsafe"

	"pontoon.dev/go-shim/trace"
)

// Op is a function of the library.
type Op int

// The functions, with the fields of a Call that they use besides Server, Me, Servers and Now.
const (
	Make     Op = C.OP_MAKE  // Number is the seed, Data the state, More the snapshot
	Start    Op = C.OP_START // Data is the command
	GetState Op = C.OP_GET_STATE
	Snapshot Op = C.OP_SNAPSHOT // Number is the index, Data the snapshot
	Step     Op = C.OP_STEP     // Kind, Peer; Data is the request, More the reply
	Tick     Op = C.OP_TICK
	Kill     Op = C.OP_KILL
	Describe Op = C.OP_DESCRIBE // Kind; Data is the message
)

// The kinds of messages.
const (
	Request = C.PONTOON_LAB_REQUEST
	Reply   = C.PONTOON_LAB_REPLY
	Failed  = C.PONTOON_LAB_FAILED
)

// The kinds of effects.
const (
	DoSend          = C.DO_SEND // Number is the peer
	DoReply         = C.DO_REPLY
	DoSaveState     = C.DO_SAVE_STATE
	DoSaveSnapshot  = C.DO_SAVE_SNAPSHOT
	DoApply         = C.DO_APPLY          // Number is the index
	DoApplySnapshot = C.DO_APPLY_SNAPSHOT // Number is the index
)

// Call is the arguments of one call.
type Call struct {
	Op                      Op
	Server                  uintptr
	Me, Servers, Kind, Peer int
	Now                     time.Duration
	Number                  uint64
	Data, More              []byte
}

// Result is what a call returned, together with the tick that follows it.
type Result struct {
	Server      uintptr // of Make
	Index, Term uint64  // of Start; Term also of GetState
	Leads       bool    // of GetState
	Deadline    uint64  // of the tick, in nanoseconds
	Effects     []Effect
}

// Effect is one use of a callback.
type Effect struct {
	Kind         int
	Number, Term uint64
	Data         []byte
}

var (
	mu      sync.Mutex // held during a call
	name    string
	capture *os.File
)

// Open loads the library. Call it once, before Do. With captureOutput, the library's prints go
// through os.Stdout, and no other goroutine may print during a call.
func Open(path string, captureOutput bool) error {
	name = filepath.Base(path)
	descriptor := -1
	if captureOutput {
		file, err := os.CreateTemp("", "labrun-output-")
		if err != nil {
			return fmt.Errorf("no file for the output of %s: %w", path, err)
		}
		_ = os.Remove(file.Name()) // the open file remains usable
		capture, descriptor = file, int(file.Fd())
	}
	C.guard_install(C.CString(name), C.int(descriptor))
	if why := C.glue_open(C.CString(path)); why != nil {
		return fmt.Errorf("%s %s", path, C.GoString(why))
	}
	return nil
}

// Do makes a call.
func Do(c Call) Result {
	mu.Lock()
	defer mu.Unlock()
	out := C.glue_call(C.Input{
		op: C.int(c.Op), server: C.uintptr_t(c.Server), me: C.uint32_t(c.Me), servers: C.uint32_t(c.Servers),
		kind: C.uint32_t(c.Kind), peer: C.uint32_t(c.Peer), now: C.uint64_t(c.Now), number: C.uint64_t(c.Number),
	}, (*C.uint8_t)(unsafe.SliceData(c.Data)), C.size_t(len(c.Data)), (*C.uint8_t)(unsafe.SliceData(c.More)), C.size_t(len(c.More)))
	if out.printed > 0 {
		forward(int(out.printed))
	}
	if out.failure != nil {
		exit(C.GoString(out.failure))
	}
	r := Result{Server: uintptr(out.server), Index: uint64(out.index), Term: uint64(out.term), Leads: bool(out.leads), Deadline: uint64(out.deadline)}
	for _, e := range unsafe.Slice(out.effects, out.count) {
		r.Effects = append(r.Effects, Effect{int(e.kind), uint64(e.number), uint64(e.term), C.GoBytes(unsafe.Pointer(e.data), C.int(e.size))})
	}
	return r
}

// forward prints the captured output line by line, because each write gets one timestamp.
func forward(size int) {
	text := make([]byte, size)
	n, _ := capture.ReadAt(text, 0) // prints are not worth a failure
	for _, line := range bytes.SplitAfter(text[:n], []byte("\n")) {
		if len(line) > 0 {
			_, _ = os.Stdout.Write(line)
		}
	}
}

// Fatalf ends the process for a fault of the library. The message continues after its name.
func Fatalf(format string, args ...any) { exit("panic: " + name + " " + fmt.Sprintf(format, args...)) }

// exit does not panic, because the stacks of the host would only distract.
func exit(message string) {
	// A tick leaves no event, so the trace needs the time of the failure.
	first, _, _ := strings.Cut(message, "\n")
	trace.Default().Record(&trace.Event{Kind: trace.Failure, Server: trace.None, Peer: trace.None, Text: first})
	fmt.Fprintf(os.Stderr, "\n%s\n", message)
	os.Exit(2)
}
