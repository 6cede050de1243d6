package phrase

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// namedFrames is how many frames a report shows: enough for two helpers, such as setTerm and becomeFollower, and their caller.
const namedFrames = 3

var (
	// InHarness matches a place in the lab's own files, alone or after " at ".
	InHarness = regexp.MustCompile(`(^| at )((labrpc|tester1|rafttest|kvtest1?|sockrpc|demux|main)/|(raft1|rsm)/server\.go:)|` +
		`/(config|test|proxy|\w*_test)\.go:`)
	inPrinter    = regexp.MustCompile(`(?i) .*(print|debug|assert|logger|logf$|string$)`)
	functionName = regexp.MustCompile(`(:\d+) [^ <]+`)
)

// named returns the frames by which every report names a line. A stack, such as "raft.go:8 setTerm < raft.go:21 Start",
// does not show whether a function decides or only wraps, sets or indexes, so a line always comes with its callers.
// A printer and the functions that it calls do not count towards the limit, and the first method of Raft is always named.
// Recorded stacks are within the limit already.
func named(frames []string) []string {
	end := namedFrames
	for i, frame := range frames {
		if inPrinter.MatchString(frame) {
			end = i + 1 + namedFrames
		}
	}
	method := slices.IndexFunc(frames, func(frame string) bool { return strings.Contains(frame, " (*Raft).") })
	return frames[:min(max(end, method+1), len(frames))]
}

// Stack returns the stack of a goroutine dump in the form of a recorded one, without its callers in the harness.
func Stack[F ~struct{ Function, Place string }](dump []F) string {
	var frames []string
	for i, frame := range dump {
		if f := (struct{ Function, Place string })(frame); i == 0 || !InHarness.MatchString(f.Place) {
			frames = append(frames, path.Base(f.Place)+" "+f.Function)
		}
	}
	return strings.Join(named(frames), " < ")
}

// Lines returns the lines of a stack without their functions: "raft.go:8 < raft.go:21".
func Lines(stack string) string { return functionName.ReplaceAllString(stack, "$1") }

// Callers returns what follows the first of the [Lines]: " < raft.go:21", or "".
func Callers(stack string) string {
	return Lines(stack[len(strings.Split(stack, " < ")[0]):])
}

// Place returns the first line of a stack with its function, and its callers: "raft.go:8 setTerm < raft.go:21".
func Place(stack string) string { return strings.Split(stack, " < ")[0] + Callers(stack) }
