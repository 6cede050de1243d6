package gotool

import (
	"regexp"
	"strings"
)

// sourceError matches a compiler error with its position; group 1 is the file.
var sourceError = regexp.MustCompile(`(?m)^(\S.*?\.go):\d+(?::\d+)?: .*$`)

// FilesWithErrors returns the file of each compiler error in go's output.
func FilesWithErrors(output string) []string {
	var paths []string
	for _, match := range sourceError.FindAllStringSubmatch(output, -1) {
		paths = append(paths, match[1])
	}
	return paths
}

// FirstError returns the first compiler error in go's output, or else its last line.
func FirstError(output string) string {
	if line := sourceError.FindString(output); line != "" {
		return line
	}
	output = strings.TrimSpace(output)
	return output[strings.LastIndex(output, "\n")+1:]
}
