package gotool

import (
	"regexp"
	"strings"
)

var (
	// goStack matches a stack that the go command prints of itself: a heading, and two lines for each frame.
	goStack = regexp.MustCompile(`(?m)^goroutine \d+ .*:\n(?:.*\n\t.*(?:\n|\z))+`)
	// oddLayout matches go's words for a package that it has reached by two paths.
	oddLayout = regexp.MustCompile(`(?m)^unexpected directory layout:\n\timport path: .*\n\troot: .*\n\tdir: (.*)`)
	// rejectedPath matches the lines in which go objects to a character of a path.
	rejectedPath = regexp.MustCompile(`(?m)^.*(?:invalid package directory|malformed #cgo argument|appears to be Windows path|GOPATH entry cannot start).*$`)
)

// Reason returns a line that says why go has crashed, or that it has rejected a path. For any other output it returns "".
func Reason(output string) string {
	if line := rejectedPath.FindString(output); line != "" {
		return "go rejects a character in a path, so rename that directory (" + strings.TrimSpace(line) + ")"
	}
	stack := goStack.FindString(output)
	if !strings.Contains(stack, "\ncmd/") {
		return "" // the stack is that of a test
	}
	if match := oddLayout.FindStringSubmatch(output); match != nil {
		return "a relative import names " + match[1] + ", which is also in GOPATH: import the lab's packages either all by relative paths, or none"
	}
	reason, _, _ := strings.Cut(strings.TrimSpace(goStack.ReplaceAllString(output, "")), "\n")
	return strings.TrimSuffix("the go command crashed: "+reason, ": ")
}
