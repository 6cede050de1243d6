package bench

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/cli"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
)

// notBuilt is why go could not compile a program.
type notBuilt struct {
	why   string // in a line
	words string // go's own
}

func (e *notBuilt) Error() string { return e.why }

// explain makes an error of what was printed by a command that failed.
func explain(words string) error {
	words = strings.TrimSpace(words)
	if why := cmp.Or(gotool.Unfetched(words), ownReason(words)); why != "" {
		return &notBuilt{why, words}
	}
	// labrun test prints its notices first, and its error last. Only the error can have several lines.
	lines := strings.Split(words, "\n")
	head := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, cli.NotCompiling) })
	if why := firstError(lines[head+1:], head >= 0); why != "" {
		if strings.Contains(why, probePrefix) && strings.HasSuffix(why, "undefined: Make") {
			return &notBuilt{why: "its package has no function Make, which labrun needs to start a Raft"}
		}
		return &notBuilt{why, strings.Join(lines[head+1:], "\n")}
	}
	last := "\n" + words
	last = last[strings.LastIndex(last, "\nlabrun: ")+1:]
	if at := position.FindStringIndex(last); at != nil { // such as a syntax error, which labrun finds itself
		why, _, _ := strings.Cut(last[at[0]:], "\n")
		return &notBuilt{strings.TrimSpace(why), words}
	}
	return errors.New(strings.TrimPrefix(strings.Join(strings.Fields(last), " "), "labrun: "))
}

// ownReason is gotool.Reason for the output of go itself. labrun test has already reduced that to its reason.
func ownReason(words string) string {
	if strings.Contains(words, "labrun: ") {
		return ""
	}
	return gotool.Reason(words)
}

// inUsersTerms replaces the paths of a tree's copy in an error, because its reader knows only the tree.
func inUsersTerms(err error, copied, tree *labtree.Tree) error {
	paths := strings.NewReplacer(copied.Src, tree.Src)
	if failed := (*notBuilt)(nil); errors.As(err, &failed) {
		return &notBuilt{paths.Replace(failed.why), paths.Replace(failed.words)}
	}
	return errors.New(paths.Replace(err.Error()))
}

// position matches the start of an error in a file that is named by its absolute path.
var position = regexp.MustCompile(` /[^:\n]*\.go:\d+:\d+: `)

// firstError returns the first error in the lines of a compiler. The probe's errors may follow from the Raft's, so they come last.
// If isCompiler is true, the lines are known to be an error even if they name no file.
func firstError(lines []string, isCompiler bool) string {
	lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return strings.HasPrefix(line, "# ") || strings.HasPrefix(line, "labrun: ") || strings.HasPrefix(line, "FAIL")
	})
	ofProbe := ""
	for _, line := range lines {
		switch files := gotool.FilesWithErrors(line); {
		case files == nil:
		case !strings.Contains(files[0], probePrefix):
			return line
		case ofProbe == "":
			ofProbe = line
		}
	}
	if ofProbe == "" && isCompiler {
		return strings.Join(strings.Fields(strings.Join(lines[:min(len(lines), 4)], " ")), " ")
	}
	return ofProbe
}
