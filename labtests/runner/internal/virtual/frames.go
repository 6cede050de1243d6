package virtual

import (
	"bytes"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

var (
	// libraryFrames matches the line in which a test lists the offsets at which a shared library hung or crashed.
	libraryFrames = regexp.MustCompile(`(?m)^    frames in (.+):((?: 0x[0-9a-f]+)+)$`)
	// sourcePlace matches a file and a line in the output of addr2line or atos.
	sourcePlace = regexp.MustCompile(`(?m)(/[^\n()]+\.\w+:[1-9]\d*)`)
	// foreignSource matches the files of Rust's standard library, of dependencies, and of the crate pontoon-lab.
	foreignSource = regexp.MustCompile(`/rustc/|/rustlib/|/rust/deps/|/registry/|/pontoon-lab/src/|/rust/lab/src/`)
)

// maxFrames is how many different places are named.
const maxFrames = 5

// symbolize replaces the offsets of a shared library's frames by the places in its source. They stay if
// the library has no debug information, or if the C compiler's tools are missing.
func symbolize(output []byte) []byte {
	if !bytes.Contains(output, []byte("\n    frames in ")) {
		return output
	}
	return libraryFrames.ReplaceAllFunc(output, func(line []byte) []byte {
		match := libraryFrames.FindStringSubmatch(string(line))
		command := []string{"addr2line", "--inlines", "-e", match[1]}
		if runtime.GOOS == "darwin" {
			command = []string{"atos", "-inlineFrames", "-fullPath", "-offset", "-o", match[1]}
		}
		listed, _ := exec.Command(command[0], append(command[1:], strings.Fields(match[2])...)...).Output()
		var places []string
		for _, place := range sourcePlace.FindAllString(string(listed), -1) {
			short := place
			if at := strings.LastIndex(place, "/src/"); at >= 0 {
				short = place[at+1:]
			}
			if !foreignSource.MatchString(place) && !slices.Contains(places, short) && len(places) < maxFrames {
				places = append(places, short)
			}
		}
		if places == nil {
			return line
		}
		return []byte("    at " + strings.Join(places, ", called from "))
	})
}
