package failure

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/inject/clock/protocol"
	"pontoon.dev/labrun/internal/explain/phrase"
	"pontoon.dev/labrun/internal/virtual"
)

// Frame is a line of the lab's, the student's or Pontoon's.
type Frame struct {
	Function string // as in "(*Raft).ticker"
	Place    string // as in "raft/raft.go:123"
}

func (f Frame) String() string { return f.Place + "  " + f.Function }

type goroutine struct {
	head   string // "goroutine 7 [chan receive]:"
	state  string
	frames []Frame
	killed bool // it belongs to a simulated process that has been killed
}

// dump is what a Go program prints when it ends by a panic or SIGQUIT.
type dump struct {
	title      string // "panic: ..."
	more       []string
	goroutines []goroutine
}

// quit is how the dump begins of a process that was stopped at its limit.
const quit = "SIGQUIT: quit"

// parked is the function in which the goroutines of a killed server stop.
const parked = "pontoon.dev/inject/clock/process.park("

// startsDump tells a line with which such a dump begins.
func startsDump(line string) bool {
	for _, mark := range []string{"panic: ", "fatal error: ", virtual.Locked, quit, "unexpected fault address ", "SIGSEGV", "SIGABRT"} {
		if strings.HasPrefix(line, mark) {
			return true
		}
	}
	return false
}

var (
	goroutineLine = regexp.MustCompile(`^goroutine \d+.* \[([^\],]+).*\]:$`)
	placeLine     = regexp.MustCompile(`^\s+(/?\S.*\.go):(\d+)(?: \+0x.*)?$`)
	wrappedMethod = regexp.MustCompile(`\)\.(Start|GetState|Snapshot|CondInstallSnapshot|Kill)$`)
	arguments     = regexp.MustCompile(`\([^()]*\)$`)
)

func parseDump(lines []string, goRoot string) *dump {
	d := &dump{}
	if len(lines) == 0 {
		return d
	}
	d.title = lines[0]
	var current *goroutine
	var killed []string // IDs
	for i := 1; i < len(lines); i++ {
		line := lines[i]
		if match := goroutineLine.FindStringSubmatch(line); match != nil {
			d.goroutines = append(d.goroutines, goroutine{head: line, state: strings.TrimSuffix(match[1], " (durable)"), killed: slices.Contains(killed, strings.Fields(line)[1])})
			current = &d.goroutines[len(d.goroutines)-1]
			continue
		}
		if current == nil {
			if ids, ok := strings.CutPrefix(strings.TrimSpace(line), protocol.Killed); ok {
				killed = strings.Fields(ids)
			} else if strings.TrimSpace(line) != "" {
				d.more = append(d.more, line)
			}
			continue
		}
		current.killed = current.killed || strings.HasPrefix(line, parked)
		if f, ok := parseFrame(lines, i, goRoot); ok && !strings.HasPrefix(line, "created by ") {
			if n := len(current.frames); n > 0 && current.frames[n-1].Function == f.Function && wrappedMethod.MatchString(f.Function) {
				continue // labrun's wrapper has the method's name
			}
			current.frames = append(current.frames, f)
		}
	}
	return d
}

// addedPackages are the code that labrun adds to run a test in virtual time, and to record it.
var addedPackages = []string{virtual.ClockPackage, "pontoon.dev/inject/hook", "pontoon.dev/inject/lines", "pontoon.dev/go-shim/trace"}

func isAdded(function string) bool {
	return slices.ContainsFunc(addedPackages, func(path string) bool { return strings.HasPrefix(function, path) })
}

// parseFrame reads a function and the place in the line below it. Frames of
// Go's own packages, and of the files that labrun adds, are none.
func parseFrame(lines []string, i int, goRoot string) (Frame, bool) {
	if i+1 >= len(lines) || strings.HasPrefix(lines[i], "\t") || !strings.HasSuffix(lines[i], ")") {
		return Frame{}, false
	}
	match := placeLine.FindStringSubmatch(lines[i+1])
	if match == nil {
		return Frame{}, false
	}
	file := match[1]
	base := path.Base(file)
	isGos := goRoot != "" && strings.HasPrefix(file, goRoot+"/")
	isGenerated := base == "_cgo_gotypes.go" || base == "_testmain.go" || base == virtual.EntryName
	if isGos || isGenerated || isAdded(strings.TrimSpace(lines[i])) {
		return Frame{}, false
	}
	function := arguments.ReplaceAllString(strings.TrimSpace(lines[i]), "")
	function = function[strings.LastIndex(function, "/")+1:] // the package's path
	_, function, _ = strings.Cut(function, ".")
	return Frame{function, path.Join(path.Base(path.Dir(file)), base) + ":" + match[2]}, true
}

// lines shows the panic and where the first goroutine was; and with all what
// the others wait for.
func (d *dump) lines(all bool) []string {
	lines := []string{d.title}
	if d.title != quit {
		lines = append(lines, first(d.more, 3)...)
	}
	rest := d.goroutines
	if d.title != virtual.Locked && len(rest) > 0 && len(rest[0].frames) > 0 {
		lines = append(lines, rest[0].head)
		for _, f := range first(rest[0].frames, mostFrames) {
			lines = append(lines, "    "+f.String())
		}
		rest = rest[1:]
	}
	if all {
		lines = append(lines, groups(rest)...)
	}
	if d.title == virtual.Locked {
		lines = append(lines, "    The goroutine that holds the lock is sleeping, is waiting for an RPC or a channel, or returned without Unlock.")
	}
	return lines
}

// crashed reports whether the dump is of a panic or a fatal error, rather than one that labrun asked for.
func (d *dump) crashed() bool {
	return d.title != "" && d.title != quit && d.title != virtual.Locked
}

// text is the dump's reason and place in one line.
// It leaves out the indexes in the runtime's message, so that failures at one line are grouped.
func (d *dump) text() string {
	if strings.HasPrefix(d.title, "panic: runtime error") {
		return strings.SplitN(d.title, " [", 2)[0] + d.at()
	}
	return d.reason() + d.at()
}

// recovered matches what the runtime appends to the message of a panic that was raised again.
var recovered = regexp.MustCompile(` \[recovered(, repanicked)?\]$`)

// reason returns the first line of the panic's message.
func (d *dump) reason() string { return recovered.ReplaceAllString(d.title, "") }

// crash describes the panic or the fatal error of a dump, or returns nil.
func (d *dump) crash() *Crash {
	if !d.crashed() {
		return nil
	}
	c := &Crash{Reason: d.reason()}
	if len(d.goroutines) > 0 {
		c.Stack = first(d.goroutines[0].frames, mostFrames)
	}
	return c
}

// lockWaits returns the different frames in which goroutines wait for a lock.
func (d *dump) lockWaits() (waits []Frame) {
	for _, g := range d.goroutines {
		if !strings.Contains(g.state, "Lock") || len(g.frames) == 0 || g.killed {
			continue
		}
		if !slices.Contains(waits, g.frames[0]) {
			waits = append(waits, g.frames[0])
		}
	}
	return waits
}

// at returns the line of a panic with its callers, or "" if that is not known.
func (d *dump) at() string {
	if len(d.goroutines) == 0 || len(d.goroutines[0].frames) == 0 {
		return ""
	}
	frames := d.goroutines[0].frames
	return " at " + frames[0].Place + phrase.Callers(phrase.Stack(frames))
}

// loop returns where a loop never waits, of a dump in which goroutines stand several
// times. The one that stands there most often is looked at. Its callers are always at the
// same line, and the function with the loop is now here, now there: the first of its
// lines is the nearest to the loop's head.
func (d *dump) loop() (Frame, bool) {
	looks := map[string][]goroutine{}
	var most []goroutine
	for _, g := range d.goroutines {
		id := strings.Fields(g.head)[1]
		if len(g.frames) > 0 {
			looks[id] = append(looks[id], g)
		}
		if len(looks[id]) > len(most) {
			most = looks[id]
		}
	}
	if len(most) == 0 {
		return Frame{}, false
	}
	var caller Frame
	for depth := 1; ; depth++ {
		at, moves := Frame{}, false
		for _, g := range most {
			if depth > len(g.frames) {
				return caller, true
			}
			f := g.frames[len(g.frames)-depth]
			switch {
			case at == Frame{}:
				at = f
			case f.Function != at.Function:
				return caller, true
			case f != at:
				moves = true
				at = earlier(at, f)
			}
		}
		if moves {
			return at, true
		}
		caller = at
	}
}

// earlier is the first of two lines of one file.
func earlier(f, g Frame) Frame {
	if cmp.Or(cmp.Compare(len(f.Place), len(g.Place)), cmp.Compare(f.Place, g.Place)) < 0 {
		return f
	}
	return g
}

// String is what a goroutine does, and where: of one that waits in labrpc, where
// it was called.
func (g goroutine) String() string {
	inside := 0
	for inside < len(g.frames) && strings.HasPrefix(g.frames[inside].Place, "labrpc/") {
		inside++
	}
	if inside == 0 && len(g.frames) > 1 && strings.Contains(g.state, "Lock") && strings.HasPrefix(g.frames[1].Function, "(*Raft).") {
		// The caller may hold the same lock.
		return fmt.Sprintf("%s at %v, called from %v", g.state, g.frames[0], g.frames[1])
	}
	if inside == 0 || inside == len(g.frames) {
		return fmt.Sprintf("%s at %v", g.state, g.frames[0])
	}
	return fmt.Sprintf("in an RPC at %v", g.frames[inside])
}

// rank puts first who waits for a lock, and then whom of the Raft a channel keeps: it may
// be the lock's holder. The harness comes last: in 2026 it has many idle goroutines.
func rank(group string) int {
	switch {
	case strings.HasPrefix(group, "sync.") && strings.Contains(group, "Lock"):
		return 0
	case phrase.InHarness.MatchString(group):
		return 3
	case strings.Contains(group, "(*Raft).") && (strings.HasPrefix(group, "chan ") || strings.HasPrefix(group, "select")):
		return 1
	}
	return 2
}

// groups counts goroutines that are in the same state at the same place.
func groups(all []goroutine) []string {
	counts := map[string]int{}
	for _, g := range all {
		if len(g.frames) > 0 && !g.killed {
			counts[g.String()]++
		}
	}
	var keys []string
	for key := range counts {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b string) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	var lines []string
	for _, key := range first(keys, mostGroups) {
		noun := "goroutines"
		if counts[key] == 1 {
			noun = "goroutine"
		}
		lines = append(lines, fmt.Sprintf("    %d %s: %s", counts[key], noun, key))
	}
	return lines
}

const raceRule = "=================="

// race is a data race: two accesses, each with where it came from.
type race struct {
	accesses []access
	times    int
}

type access struct {
	what  string // as in "Write by goroutine 7"
	lines []string
}

var accessLine = regexp.MustCompile(`^\s*((?:Previous |)(?:atomic |)(?:[Rr]ead|[Ww]rite)) at 0x[0-9a-f]+ (by .*):$`)

// parseRace reads what is between the rules. The stacks of the goroutines'
// creation are left out.
func parseRace(lines []string) race {
	r := race{times: 1}
	for i := 0; i < len(lines); i++ {
		match := accessLine.FindStringSubmatch(lines[i])
		if match == nil {
			continue
		}
		a := access{what: match[1] + " " + match[2]}
		for i+1 < len(lines) && strings.TrimSpace(lines[i+1]) != "" {
			i++
			a.lines = append(a.lines, lines[i])
		}
		r.accesses = append(r.accesses, a)
	}
	return r
}

// raceFrames is how many frames of each stack are shown.
const raceFrames = 3

// foldRaces shortens the stacks, and counts races between the same places.
func foldRaces(all []race, goRoot string) []*race {
	var kept []*race
	byText := map[string]*race{}
	for _, r := range all {
		for i := range r.accesses {
			a := &r.accesses[i]
			var frames []string
			for j := range a.lines {
				if f, ok := parseFrame(a.lines, j, goRoot); ok {
					frames = append(frames, f.String())
				}
			}
			a.lines = first(frames, raceFrames)
		}
		if before := byText[r.text()]; before != nil {
			before.times++
			continue
		}
		byText[r.text()] = &r
		kept = append(kept, &r)
	}
	return kept
}

func (r *race) text() string {
	var places []string
	for _, a := range r.accesses {
		if len(a.lines) > 0 {
			place, _, _ := strings.Cut(a.lines[0], " ")
			places = append(places, place)
		}
	}
	return "data race: " + strings.Join(places, " and ")
}

func (r *race) lines() []string {
	head := "data race"
	if r.times > 1 {
		head = fmt.Sprintf("data race, %d times", r.times)
	}
	lines := []string{head + ":"}
	for _, a := range r.accesses {
		lines = append(lines, "    "+a.what+":")
		for _, line := range a.lines {
			lines = append(lines, "        "+line)
		}
	}
	return lines
}
