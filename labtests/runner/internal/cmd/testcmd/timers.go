package testcmd

import (
	"fmt"
	"io"
	"slices"

	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay"
	"pontoon.dev/labrun/internal/overlay/workspace"
	"pontoon.dev/labrun/internal/passes"
	"pontoon.dev/labrun/internal/timers"
)

// timerSearch is the search of one package's tests for code that can behave differently on the course's Go.
type timerSearch struct {
	tree   *labtree.Tree // the user's, and not a mirror
	isDone bool
	found  *passes.OldTimers // nil if the verdict holds there too
}

// searchTimers does the search in the first session of a package. The later ones test variants of the same code, or another Raft.
func (s *session) searchTimers() error {
	search := s.timers
	if search.isDone {
		return nil
	}
	search.isDone = true
	tree := search.tree
	if !s.testsUsersGo(tree) || !timers.AreOld(tree) {
		return nil
	}
	plain, err := overlay.New(s.tree, s.base)
	if err != nil {
		return err
	}
	call := timers.Find(&timers.Code{Tree: s.tree, Planned: plain.TestedAndBelow(), Listed: s.overlay.Listed})
	if call == nil {
		return nil
	}
	if s.names != nil {
		call.File = s.names.Replace(call.File)
	}
	goPath, _ := workspace.GoPath(tree, "") // without a writable cache, the user has to complete it
	search.found = &passes.OldTimers{
		Line: fmt.Sprintf("%s:%d", displayPath(call.File), call.Line), Method: call.Method,
		First: s.stepBeforeCourseGo(tree), Command: timers.Command(tree, s.sel, goPath, fromHere),
	}
	return nil
}

// stepBeforeCourseGo returns what the user must do before plain go test on the course's Go runs the tested code, or "".
func (s *session) stepBeforeCourseGo(tree *labtree.Tree) string {
	switch {
	case s.attached:
		return "run labrun detach"
	case tree.NoGoMod:
		return "restore go.mod"
	case s.base.Raft.Sources() != nil:
		return "copy your Raft into the directory " + displayPath(tree.Raft)
	}
	return ""
}

// fromHere is displayPath, but returns "." for the working directory.
func fromHere(dir string) string {
	if here, err := realPath("."); err == nil && here == dir {
		return "."
	}
	return displayPath(dir)
}

// PrintTimerNotices follows a verdict. If the student's timers can behave differently on the course's Go,
// it names one line, and the command for each tested package.
func PrintTimerNotices(w io.Writer, notices ...*passes.OldTimers) {
	notices = slices.DeleteFunc(slices.Clone(notices), func(n *passes.OldTimers) bool { return n == nil })
	if len(notices) == 0 {
		return
	}
	first := notices[0]
	fmt.Fprintf(w, "labrun: this verdict holds for Go 1.27 or later: your code makes a timer, and %s calls %s.\n", first.Line, first.Method)
	step := ""
	if first.First != "" {
		step = first.First + ", and then "
	}
	fmt.Fprintf(w, "labrun: On the course's Go, a timer's channel can keep an earlier tick. To test with those timers, %srun:\n", step)
	for _, notice := range notices {
		fmt.Fprintln(w, "    "+notice.Command)
	}
}

// OldTimers returns the notice about the compiled subject's timers, or nil if it needs none.
func (subject *Subject) OldTimers() *passes.OldTimers { return subject.options.timers.found }
