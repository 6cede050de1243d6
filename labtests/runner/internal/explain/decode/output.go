package decode

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Output is what a failed test printed when its process ended: a panic or a goroutine dump.
type Output struct {
	PanicText  string // the whole first line of the panic; the trace may have only a part of it
	goroutines []goroutine
	Survived   bool // the test went on after the panic, so a server's own process panicked
}

// goroutine is a stack without the frames of the runtime, the testing package and labrun.
type goroutine struct {
	State  string // such as "chan receive"
	Frames []Frame
}

type Frame struct {
	Function string // such as "(*Clerk).Get"
	Place    string // such as "kvraft/client.go:122"
}

var (
	// timeStamp starts each line in the log of a seeded run.
	timeStamp     = regexp.MustCompile(`^ *\d+\.\d{6} `)
	goroutineLine = regexp.MustCompile(`^goroutine \d+ .*?\[([^\],(]+).*\]:$`)
	placeLine     = regexp.MustCompile(`^\s+(\S.*\.go:\d+)( .*)?$`)
	testFailure   = regexp.MustCompile(`^(Fatal: | {4,}[\w.-]+\.go:\d+: )`)
	foreignFrame  = regexp.MustCompile(`^(created by |panic\(|(runtime|log|testing|sync|time|reflect|internal|pontoon)[./])`)
	timeLimit     = regexp.MustCompile(`^panic: (the test has not ended|test timed out) after `)
	serviceFile   = regexp.MustCompile(`^(kv|shard|lock|rsm)[\w.-]*/`)
	harnessFile   = regexp.MustCompile(`(/config|[/_]test)\.go:`)
)

func ParseOutput(text string) Output {
	var o Output
	previous := ""
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		if len(o.goroutines) == 0 && !strings.Contains(line, "panic: ") && !strings.Contains(line, "goroutine ") {
			continue
		}
		line = timeStamp.ReplaceAllString(line, "")
		if strings.HasPrefix(line, "panic: ") && o.PanicText == "" {
			o = Output{PanicText: line} // earlier stacks were printed by the code under test
		} else if o.PanicText != "" && testFailure.MatchString(line) {
			o.Survived = true
			break
		} else if m := goroutineLine.FindStringSubmatch(line); m != nil {
			o.goroutines = append(o.goroutines, goroutine{State: strings.TrimSpace(m[1])})
		} else if m := placeLine.FindStringSubmatch(line); m != nil && len(o.goroutines) > 0 && !foreignFrame.MatchString(previous) {
			g := &o.goroutines[len(o.goroutines)-1]
			g.Frames = append(g.Frames, Frame{functionName(previous), path.Join(path.Base(path.Dir(m[1])), path.Base(m[1]))})
		}
		previous = line
	}
	return o
}

// TimedOut reports whether the panic is the time limit of labrun or of go test.
func (o Output) TimedOut() bool { return timeLimit.MatchString(o.PanicText) }

// functionName removes the package and the arguments from a line of a stack trace.
func functionName(line string) string {
	if at := strings.LastIndexByte(line, '('); at > 0 {
		line = line[:at]
	}
	_, name, _ := strings.Cut(path.Base(line), ".")
	return name
}

// OfService reports whether a frame is in the student's service or clerk.
func (f Frame) OfService() bool {
	return serviceFile.MatchString(f.Place) && !harnessFile.MatchString(f.Place)
}

// HandlesRPC reports whether labrpc started the goroutine for a request.
func (g goroutine) HandlesRPC() bool {
	return slices.ContainsFunc(g.Frames, func(f Frame) bool { return strings.HasSuffix(f.Function, ".dispatch") })
}

// Panicking returns the goroutine that panicked, if its stack was printed.
func (o Output) Panicking() (goroutine, bool) {
	if o.PanicText == "" || len(o.goroutines) == 0 || len(o.goroutines[0].Frames) == 0 {
		return goroutine{}, false
	}
	return o.goroutines[0], true
}
