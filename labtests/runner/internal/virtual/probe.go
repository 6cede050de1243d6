package virtual

import (
	"fmt"
	"time"

	"pontoon.dev/inject/clock/protocol"
)

// ProbeName is the file that ProbeFile is for.
const ProbeName = "pontoon_probe_test.go"

// Probe is the timer delay that a test's process measured in real time. It is zero if the
// process exited before its first report.
type Probe struct {
	Worst  time.Duration // the longest delay
	Late   time.Duration // the sum of the delays above LateFrom
	Waited time.Duration // total time that its threads were runnable but not running
}

// A timer is set every ProbeEvery. A delay above LateFrom counts as late.
const (
	LateFrom   = protocol.LateFrom
	ProbeEvery = protocol.ProbeEvery
)

// ProbeFile returns a file for package pkg that measures timer delays while its tests run
// in real time.
func ProbeFile(pkg string) (string, error) {
	return fmt.Sprintf("package %s\n\nimport _ %q\n", pkg, ProbePackage), nil
}

// parseProbe parses a report of the probe.
func parseProbe(text string) Probe {
	var p Probe
	if n, err := fmt.Sscan(text, (*int64)(&p.Worst), (*int64)(&p.Late), (*int64)(&p.Waited)); n != 3 || err != nil {
		return Probe{}
	}
	return p
}
