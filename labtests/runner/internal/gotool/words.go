package gotool

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// unfetched matches what go says of a module that is not on this machine and that
// it cannot get, and module what names it.
var (
	unfetched = regexp.MustCompile(`module lookup disabled by GOPROXY=off|(?:Get "[^"\n]*": )?[^\n:]*(?:dial tcp|no such host|connection refused|i/o timeout|TLS handshake|proxyconnect)[^\n]*`)
	module    = regexp.MustCompile(`(?:go: downloading )?([\w./~-]+)(?: |@)(v[0-9][\w.+-]*)`)
)

// Unfetched returns a sentence if words, which go has printed, say that a module
// could not be fetched; "" otherwise.
func Unfetched(words string) string {
	for line := range strings.Lines(words) {
		why := unfetched.FindString(line)
		if why == "" || strings.Contains(line, "verifying") { // it has it, and nobody vouches for it
			continue
		}
		what := "a module"
		if match := module.FindStringSubmatch(line); match != nil {
			what = "the module " + match[1] + "@" + match[2]
		} else if match := module.FindStringSubmatch(words); match != nil {
			what = "the module " + match[1] + "@" + match[2]
		}
		return fmt.Sprintf("go could not fetch %s (%s): it needs the network for that once, and keeps the module; check that `go env GOPROXY` names a reachable proxy, and run the command again",
			what, strings.TrimSpace(why))
	}
	return ""
}

var relative = regexp.MustCompile(`(?m)^(\.\.?/.*?\.go):`)

// Absolute puts whole paths into what the compiler has printed: its own are from
// dir, where go ran, and its reader is somewhere else.
func Absolute(words, dir string) string {
	return relative.ReplaceAllStringFunc(words, func(path string) string {
		return filepath.Join(dir, path) // with its colon
	})
}

// LastLines returns the last count lines of a program's output, with separator between them.
func LastLines(output string, count int, separator string) string {
	lines := strings.Split(strings.Trim(output, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], separator)
}
