package lines

import (
	"fmt"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// maxFrames is how many of the student's frames a stack shows.
const maxFrames = 3

// wrapped begins the name that labrun gives a function when it puts a wrapper in its place.
const wrapped = "pontoonOwn"

// sources has the names under which the student's files are shown, by their paths.
var sources = map[string]string{}

// constructor matches the functions that start a server's permanent goroutines.
var constructor = regexp.MustCompile(`(?i)^(make|new|start\w*server)`)

// ofClerk matches the full names of a clerk's methods and constructor.
var ofClerk = regexp.MustCompile(`Clerk\)\.|\.MakeClerk$`)

// Source registers the source file that calls it as one of the student's. Recorded stacks include
// only registered files, and show this file under the given name. Source reports whether source
// lines are being recorded. It has a result so that it can be called at package level, as in var _
// = lines.Source("raft.go").
func Source(name string) bool {
	if on {
		_, file, _, _ := runtime.Caller(1)
		sources[file] = name
	}
	return on
}

// frame is a line of the student's.
type frame struct{ place, function string }

func (f frame) String() string { return f.place + " " + f.function }

// ofService reports whether f is in a service, whose files are named with their directory.
func (f frame) ofService() bool { return strings.Contains(f.place, "/") }

// constructs reports whether f is in a function that starts a server.
func (f frame) constructs() bool {
	return constructor.MatchString(f.function) && !strings.Contains(f.function, ".")
}

// stack is the student's part of a goroutine's stack, innermost frame first.
type stack struct {
	frames []frame
	text   string
	locks  bool // the student's code itself is calling a method of a lock or a condition
	clerk  bool // the outermost frame is a clerk's
	called bool // in a dump: other code has called the outermost frame
}

// counters identifies a stack. The first is the go statement that started the goroutine.
type counters [24]uintptr

var stacks = map[counters]*stack{}

// callers returns the stack of the calling goroutine. If that runs a clerk, it belongs to no
// server, even if the test has used it to start or stop one.
func callers() *stack {
	var key counters
	_, key[0] = patch.self()
	n := runtime.Callers(2, key[1:])
	s := stacks[key]
	if s == nil {
		s = resolve(slices.Clone(key[1:1+n]), key[0])
		stacks[key] = s
	}
	if s.clerk {
		(*Server)(nil).Runs()
	}
	return s
}

func resolve(counters []uintptr, creator uintptr) *stack {
	s := &stack{}
	var inner []string // the functions between the runtime's patch and the student's code
	frames := runtime.CallersFrames(counters)
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if s.add(f.Function, f.File, f.Line); len(s.frames) == 0 {
			if inner = append(inner, f.Function); f.Function == "runtime.PontoonLock" {
				inner = nil
			}
		} else if sources[f.File] != "" {
			s.clerk = ofClerk.MatchString(f.Function)
		}
	}
	s.locks = len(s.frames) > 0 && (len(inner) == 1 || len(inner) == 2 && (inner[1] == "sync.(*Cond).Wait" || inner[1] == "sync.(*rlocker).Lock"))
	s.text = s.join()
	if f, _ := runtime.CallersFrames([]uintptr{creator}).Next(); sources[f.File] != "" && 0 < len(s.frames) && len(s.frames) < maxFrames {
		// The name of a function literal already says where it was started.
		if at := newFrame(f.Function, f.File, f.Line); !constructor.MatchString(at.function) && !strings.HasPrefix(s.frames[len(s.frames)-1].function, at.function+".") {
			s.text += " < go at " + at.String()
		}
	}
	return s
}

// add appends a frame if it is the student's. It leaves out labrun's wrapper of the frame before.
func (s *stack) add(function, file string, line int) {
	if sources[file] == "" {
		return
	}
	f := newFrame(function, file, line)
	if n := len(s.frames); n == 0 || s.frames[n-1].function != f.function || strings.Contains(function, wrapped) {
		s.frames = append(s.frames, f)
	}
}

func newFrame(function, file string, line int) frame {
	_, name, _ := strings.Cut(path.Base(function), ".")
	if at := strings.LastIndex(name, ")."); at >= 0 {
		name = name[at+2:]
	}
	return frame{fmt.Sprintf("%s:%d", sources[file], line), strings.ReplaceAll(name, wrapped, "")}
}

func (s *stack) join() string {
	var texts []string
	for _, f := range s.frames[:min(len(s.frames), maxFrames)] {
		texts = append(texts, f.String())
	}
	return strings.Join(texts, " < ")
}

// dump is the text of all goroutines' stacks.
type dump struct {
	text     string
	complete bool
}

func allStacks() *dump {
	for size := 1<<20 + runtime.NumGoroutine()<<11; ; size *= 8 {
		room := make([]byte, size)
		if n := runtime.Stack(room, true); n < size || size >= 64<<20 {
			return &dump{string(room[:n]), n < size}
		}
	}
}

// each visits the ID of each goroutine, and its text from its state on.
func (d *dump) each(visit func(id uint64, text string)) {
	for text := range strings.SplitSeq(d.text, "\n\n") {
		head, rest, _ := strings.Cut(text, " [")
		if id, err := strconv.ParseUint(strings.TrimPrefix(head, "goroutine "), 10, 64); err == nil {
			visit(id, rest)
		}
	}
}

// find returns a goroutine's state, such as "chan send", and its stack. The state is "" if the dump lacks it.
func (d *dump) find(id uint64) (state string, s *stack) {
	if _, text, found := strings.Cut("\n"+d.text, fmt.Sprintf("\ngoroutine %d [", id)); found {
		text, _, _ = strings.Cut(text, "\n\n")
		return parseGoroutine(text)
	}
	return "", &stack{}
}

// isLoopPause reports whether a function is one in which labrun makes a busy loop sleep.
func isLoopPause(function string) bool {
	return strings.Contains(function, "clock.(*Loop).") || strings.Contains(function, "clock.Step(")
}

func parseGoroutine(text string) (state string, s *stack) {
	s = &stack{}
	text, _, _ = strings.Cut(text, "\ncreated by ")
	rows := strings.Split(text, "\n")
	state = strings.TrimSpace(rows[0][:max(0, strings.IndexAny(rows[0], "(,]"))])
	if strings.Contains(rows[0], "(nil chan)") {
		state += " (nil chan)"
	}
	for i := 2; i < len(rows); i++ {
		place, _, _ := strings.Cut(rows[i], " +0x")
		colon, arguments, line := strings.LastIndexByte(place, ':'), strings.LastIndexByte(rows[i-1], '('), 0
		if !strings.HasPrefix(place, "\t") || colon < 0 || arguments < 0 {
			continue
		}
		if len(s.frames) == 0 && strings.Contains(rows[i-1], "(*ClientEnd).") {
			state = trace.HolderInRPC
		} else if len(s.frames) == 0 && strings.Contains(rows[i-1], "clock.Point(") {
			state = "delayed by labrun"
		} else if len(s.frames) == 0 && isLoopPause(rows[i-1]) {
			state = trace.HolderSpins
		}
		_, _ = fmt.Sscan(place[colon+1:], &line) // the runtime prints a number
		s.add(rows[i-1][:arguments], place[1:colon], line)
		s.called = len(s.frames) > 0 && sources[place[1:colon]] == "" && !strings.HasPrefix(rows[i-1], "pontoon.dev/")
	}
	s.text = s.join()
	return state, s
}
