package gotool

import (
	"fmt"
	"os"
	"strings"
)

// JoinFlags returns words as the value of a setting that go splits at spaces outside quotes, such as GOFLAGS,
// CGO_LDFLAGS, -ldflags or -extldflags. go has no escape, so a word cannot have a space and both kinds of quotes.
func JoinFlags(words ...string) (string, error) {
	quoted := make([]string, len(words))
	for i, word := range words {
		beginsWithQuote := strings.IndexAny(word, `'"`) == 0
		switch {
		case !strings.ContainsAny(word, " \t\r\n") && !beginsWithQuote:
			quoted[i] = word
		case !strings.Contains(word, "'"):
			quoted[i] = "'" + word + "'"
		case !strings.Contains(word, `"`):
			quoted[i] = `"` + word + `"`
		default:
			return "", fmt.Errorf("go cannot pass on a path with a space and both kinds of quotation marks: rename the directory in %s", word)
		}
	}
	return strings.Join(quoted, " "), nil
}

// JoinDirs returns directories as the value of a variable such as PATH or GOPATH, which has no escape for its separator.
func JoinDirs(variable string, dirs ...string) (string, error) {
	const separator = string(os.PathListSeparator)
	for _, dir := range dirs {
		if strings.Contains(dir, separator) {
			return "", fmt.Errorf("%s cannot name %s, because that path has a %q: rename the directory, or use another", variable, dir, separator)
		}
	}
	return strings.Join(dirs, separator), nil
}

// PathPreferring is PathWith for a directory that a command can do without. It leaves out one that PATH cannot name.
func PathPreferring(dir string) string {
	path, err := PathWith(dir)
	if err != nil {
		return os.Getenv("PATH")
	}
	return path
}

// PathWith returns the value of PATH with a directory in front.
func PathWith(dir string) (string, error) {
	first, err := JoinDirs("PATH", dir)
	return first + string(os.PathListSeparator) + os.Getenv("PATH"), err
}
