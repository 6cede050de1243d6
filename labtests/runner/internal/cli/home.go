package cli

import (
	"os"
	"regexp"
	"strings"
)

var (
	// tilde matches ~/ at the start of an argument or of a flag's value. Elsewhere it is a part of a name.
	tilde = regexp.MustCompile(`(^|(^| )-[\w-]+=)~/`)
	// tildeInList also matches it at the start of an item of -impl.
	tildeInList = regexp.MustCompile(tilde.String() + `|,~/`)
	implFlag    = regexp.MustCompile(`^--?impl(=|$)`)
)

// ExpandHome replaces ~/ in args where the shell did not: no shell expands
// -lab=~/6.5840, and zsh does not expand make's LAB=~/6.5840.
func ExpandHome(args []string) []string {
	home, err := os.UserHomeDir()
	if err != nil {
		return args
	}
	previous := ""
	for i, arg := range args {
		pattern := tilde
		if implFlag.MatchString(arg) || strings.TrimLeft(previous, "-") == "impl" {
			pattern = tildeInList
		}
		args[i] = pattern.ReplaceAllStringFunc(arg, func(found string) string {
			return strings.TrimSuffix(found, "~/") + home + "/"
		})
		previous = arg
	}
	return args
}
