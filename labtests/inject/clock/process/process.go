package process

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// Unsupported is the prefix of the line that a test prints when it stops because it does something
// that simulated processes do not support. The labrun tool then repeats the test with real
// processes.
const Unsupported = "labrun: not in one process: "

// startup is how long a program takes to reach main.
const startup = 3 * time.Millisecond

// programs are the main functions of the servers, by the names of their programs.
var programs = map[string]func(){}

// Register records the main function of the program with the given name, so that [Cmd.Start] can
// run it as a simulated process. Call it from an init function.
func Register(name string, main func()) { programs[name] = main }

// Process is a simulated process: either a server, or the tester, which runs the test. It replaces
// os.Process.
type Process struct {
	Pid int

	args      []string
	dead      atomic.Bool
	exited    chan struct{}
	status    error    // of Wait; set before exited is closed
	variables sync.Map // the address of a package-level variable to the address of its copy
	flags     flagSet
	logger    atomic.Pointer[log.Logger]
	types     typeSet

	// With system.mu:
	resources map[io.Closer]int // open sockets and Rafts to stop, with their order
	services  map[string]Dispatch
	routed    bool // the tester's network leads to it
}

// system is the state that all processes share.
var system struct {
	mu        sync.Mutex
	processes []*Process // by Pid; the first is the tester
	listeners map[string]*listener
	opened    int
}

// role is what a goroutine's label stands for.
type role struct {
	process *Process
	child   *Process // the latest that this goroutine has started
	label   context.Context
}

var roles sync.Map // by label

//go:linkname currentLabel runtime/pprof.runtime_getProfLabel
func currentLabel() unsafe.Pointer

// assume gives the calling goroutine a new role. The label is empty, so that tracebacks do
// not change; its address identifies it.
func assume(p, child *Process) *role {
	r := &role{p, child, pprof.WithLabels(context.Background(), pprof.Labels())}
	pprof.SetGoroutineLabels(r.label)
	roles.Store(currentLabel(), r)
	return r
}

// current returns the caller's role. Its process is nil outside the test, as during
// package initialization.
func current() *role {
	if label := currentLabel(); label != nil {
		if r, ok := roles.Load(label); ok {
			return r.(*role)
		}
	}
	return &noRole
}

var noRole = role{label: context.Background()}

// server returns the caller's process if that is a server, and nil otherwise.
func server() *Process {
	if p := current().process; p != nil && p.Pid > 0 {
		return p
	}
	return nil
}

func newProcess(args []string) *Process {
	system.mu.Lock()
	defer system.mu.Unlock()
	p := &Process{Pid: len(system.processes), args: args, exited: make(chan struct{}), resources: map[io.Closer]int{}, services: map[string]Dispatch{}}
	system.processes = append(system.processes, p)
	return p
}

// failed reports whether the test has failed.
var failed = func() bool { return false }

// Begin creates the simulated process that runs the test itself, and puts the calling goroutine in
// it. It has no effect unless [Register] has been called.
//
// The first callback returns how much latency to add to a request from the test to a server. The
// second reports whether the test has already failed.
func Begin(delay func() time.Duration, hasFailed func() bool) {
	if len(programs) > 0 {
		throttle, failed = delay, hasFailed
		assume(newProcess(os.Args), nil)
	}
}

// unsupported ends the test. labrun then repeats it with real processes, unless it has failed.
func unsupported(format string, args ...any) {
	prefix := Unsupported
	if failed() {
		prefix = "labrun: the test has failed, and cannot continue in one process: "
	}
	fmt.Fprintf(os.Stderr, "\n%s%s\n", prefix, fmt.Sprintf(format, args...))
	os.Exit(2)
}

// Cmd replaces exec.Cmd, and runs a program as a simulated process. The Stdout and Stderr fields
// are ignored: all processes write to the test's own output.
type Cmd struct {
	Path           string
	Args           []string
	Stdout, Stderr io.Writer
	Process        *Process
}

// Command replaces exec.Command. It returns a Cmd that runs the named program as a simulated
// process.
func Command(name string, args ...string) *Cmd {
	return &Cmd{Path: name, Args: append([]string{name}, args...)}
}

// Start runs the program's main function as a new process.
func (c *Cmd) Start() error {
	main, parent := programs[filepath.Base(c.Path)], current().process
	if main == nil || parent == nil {
		unsupported("the harness starts the program %s, which is not one of its servers", filepath.Base(c.Path))
	}
	p := newProcess(c.Args)
	c.Process = p
	assume(parent, p)
	go func() {
		assume(p, nil)
		time.Sleep(startup)
		Check()
		main()
		p.exit(nil)
	}()
	return nil
}

// Wait blocks until the process has exited.
func (c *Cmd) Wait() error {
	<-c.Process.exited
	return c.Process.status
}

// Args replaces os.Args. It returns the command-line arguments of the caller's simulated process.
func Args() []string {
	if p := server(); p != nil {
		return p.args
	}
	return os.Args
}

// firstPid is the ID that Getpid reports for the tester.
const firstPid = 1000

// Getpid replaces os.Getpid. It returns the ID of the caller's simulated process.
func Getpid() int {
	if p := current().process; p != nil {
		return firstPid + p.Pid
	}
	return os.Getpid()
}

// FindProcess replaces os.FindProcess. It supports only a simulated server that passes its own
// process ID. Any other call stops the test: see [Unsupported].
func FindProcess(pid int) (*Process, error) {
	p := server()
	if p == nil || pid != Getpid() {
		unsupported("the harness looks for another process by its ID")
	}
	return p, nil
}
