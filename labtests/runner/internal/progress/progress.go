// Package progress says what labrun is building, and shows the elapsed time on a terminal.
package progress

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/term"
)

// A Meter announces the phases of one build. It prints nothing until the first phase begins.
// Its methods must not be called concurrently.
type Meter struct {
	out        io.Writer
	isTerminal bool
	phase      string
	stopClock  func() // nil unless the elapsed time is shown
	cancelWait func() // nil unless cargo is blocked
}

// New returns a Meter that writes to out.
func New(out io.Writer) *Meter { return &Meter{out: out, isTerminal: IsTerminal(out)} }

// IsTerminal reports whether out is a terminal that can redraw a line.
func IsTerminal(out io.Writer) bool {
	file, isFile := out.(*os.File)
	return isFile && os.Getenv("TERM") != "dumb" && term.IsTerminal(int(file.Fd()))
}

// Begin prints a line that describes a phase, unless that is the current phase.
func (m *Meter) Begin(phase string) {
	if phase == m.phase {
		return
	}
	m.endPhase()
	m.phase = phase
	fmt.Fprintln(m.out, phase)
	if m.isTerminal {
		m.stopClock = showClock(m.out)
	}
}

// End ends the current phase, if there is one.
func (m *Meter) End() {
	m.endWait()
	m.endPhase()
}

func (m *Meter) endPhase() {
	if m.stopClock != nil {
		m.stopClock()
	}
	m.phase, m.stopClock = "", nil
}

// showClock leaves the cursor at the start of the line, so that other output overwrites the time.
func showClock(out io.Writer) (stop func()) {
	done, started, ticker := make(chan struct{}), time.Now(), time.NewTicker(time.Second)
	go func() {
		for {
			select {
			case <-ticker.C:
				fmt.Fprintf(out, "  %d s\r", time.Since(started)/time.Second)
			case <-done:
				return
			}
		}
	}()
	return func() {
		done <- struct{}{}
		ticker.Stop()
		fmt.Fprint(out, "\x1b[K")
	}
}

// Waiting announces that cargo is blocked.
const Waiting = "labrun: waiting for another cargo to release its lock"

var (
	cargoWork = regexp.MustCompile(`^ +(Compiling|Downloading|Updating) `)
	color     = regexp.MustCompile("\x1b\\[[0-9;]*m")
	goPackage = regexp.MustCompile(`^[\w./-]+\n$`)
)

// Cargo returns a writer for cargo's standard error. It begins the phase when cargo starts to work,
// and reports a wait for cargo's lock.
func (m *Meter) Cargo(phase string) io.Writer {
	return &lineWriter{handle: func(line string) {
		m.endWait()
		switch {
		case strings.Contains(line, "waiting for file lock"):
			m.beginWait()
		case cargoWork.MatchString(color.ReplaceAllString(line, "")):
			m.Begin(phase)
		}
	}}
}

// beginWait announces a wait once it has lasted a second. Even a cargo with nothing to build takes the locks briefly.
func (m *Meter) beginWait() {
	announced := make(chan struct{})
	timer := time.AfterFunc(time.Second, func() {
		m.Begin(Waiting)
		close(announced)
	})
	m.cancelWait = func() {
		if !timer.Stop() {
			<-announced
		}
	}
}

func (m *Meter) endWait() {
	if m.cancelWait != nil {
		m.cancelWait()
	}
	m.cancelWait = nil
}

// Go returns a writer for the standard error of a go command with the build flag -v, which names each
// package that it compiles. The first name begins the phase. All other lines go to rest.
func (m *Meter) Go(phase string, rest io.Writer) io.Writer {
	return &lineWriter{handle: func(line string) {
		if goPackage.MatchString(line) {
			m.Begin(phase)
		} else {
			fmt.Fprint(rest, line)
		}
	}}
}

// lineWriter passes each complete line to handle, with its newline.
type lineWriter struct {
	handle  func(line string)
	pending []byte
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.pending = append(w.pending, p...)
	end := bytes.LastIndexByte(w.pending, '\n') + 1
	for line := range strings.Lines(string(w.pending[:end])) {
		w.handle(line)
	}
	w.pending = w.pending[end:]
	return len(p), nil
}
