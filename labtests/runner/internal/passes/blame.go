package passes

import (
	"regexp"
	"strings"
)

// taken matches the errors of a file, port or lock that another process has taken.
var taken = regexp.MustCompile(`(?i)file exists|already exists|already in use|resource temporarily unavailable|text file busy`)

// ownProcess explains a failure that go test, with its one process, would not have.
const ownProcess = "labrun runs each test in its own process, so init and TestMain run again for each test, and files and ports that " +
	"one test takes can conflict with another test: labrun test -real runs all tests in one process, as go test does"

// blame returns what, apart from the code under test, may have caused a failure.
func (e *engine) blame(run *Run) string {
	switch {
	case e.total() > 1 && taken.MatchString(run.Failure.Text+"\n"+strings.Join(run.Failure.Lines, "\n")):
		return ownProcess
	case run.Failure.Bug:
		return ""
	}
	return Judge(run.Load)
}
