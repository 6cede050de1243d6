// Package shell quotes the commands that labrun prints or writes into a script, for a POSIX shell.
package shell

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w./:,+@-][\w./:,+@=-]*$`)

// Quote returns a word as a shell must see it to pass it on unchanged.
func Quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return inQuotes(word)
}

func inQuotes(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// Join returns the command line of a program and its arguments.
func Join(program string, args ...string) string {
	line := Quote(program)
	if strings.Contains(program, "=") { // it could be read as an assignment
		line = inQuotes(program)
	}
	for _, arg := range args {
		line += " " + Quote(arg)
	}
	return line
}

// Assignments returns settings of the form NAME=value as the words that precede a command.
func Assignments(settings ...string) string {
	var words []string
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		words = append(words, name+"="+Quote(value))
	}
	return strings.Join(words, " ")
}

// Operand returns a path in a form that no program takes for a flag.
func Operand(path string) string {
	if strings.HasPrefix(path, "-") {
		return "./" + path
	}
	return path
}
