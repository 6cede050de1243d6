package rewrite

import (
	"fmt"
	"strings"
)

// Inits lists the student's init functions that do not run although helpers of their package stay.
// Each is given by its position, such as raft/util.go:30.
type Inits struct {
	Skipped  []string // they would compile with the replacement
	Rejected []string // they may not
}

// Notices returns the sentences that a command of labrun, such as test, prints about them.
func (i Inits) Notices(command string) []string {
	var notices []string
	if len(i.Skipped) > 0 {
		notices = append(notices, fmt.Sprintf("your init code at %s is left out: to run it, use labrun %s -keep-init",
			strings.Join(i.Skipped, ", "), command))
	}
	if len(i.Rejected) > 0 {
		notices = append(notices, fmt.Sprintf("your init code at %s is left out, because it may not compile without your replaced code: "+
			"if it sets up a helper, do that in a separate init function", strings.Join(i.Rejected, ", ")))
	}
	return notices
}

// Inits returns the Inits of the package to test and of those below it.
func (p *Plan) Inits() Inits {
	var all Inits
	for _, f := range p.TestedAndBelow() {
		all.Skipped = append(all.Skipped, f.Inits.Skipped...)
		all.Rejected = append(all.Rejected, f.Inits.Rejected...)
	}
	return all
}
