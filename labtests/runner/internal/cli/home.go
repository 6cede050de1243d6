package cli

import (
	"os"
	"regexp"
	"strings"
)

var tilde = regexp.MustCompile(`(^|[=,])~/`)

// ExpandHome replaces ~/ in args where the shell did not: no shell expands
// -lab=~/6.5840, and zsh does not expand make's LAB=~/6.5840.
func ExpandHome(args []string) []string {
	home, err := os.UserHomeDir()
	if err != nil {
		return args
	}
	for i, arg := range args {
		args[i] = tilde.ReplaceAllStringFunc(arg, func(found string) string {
			return strings.TrimSuffix(found, "~/") + home + "/"
		})
	}
	return args
}
