// Package guide is the command labrun guide, which prints the guide to Raft bugs.
package guide

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/cli"
)

// Command prints the page that args name, or the index.
func Command(_ context.Context, args []string) error {
	flags := flag.NewFlagSet("labrun guide", flag.ContinueOnError)
	if err := cli.Parse(flags, "usage: labrun guide [PAGE]    (such as timers; without PAGE, the index)\n", args); errors.Is(err, flag.ErrHelp) {
		return nil
	} else if err != nil {
		return err
	}
	if flags.NArg() > 1 {
		return fmt.Errorf("unexpected argument %q: name one page", flags.Arg(1))
	}
	root, err := checkout.Files("")
	if err != nil {
		return err
	}
	dir, name := filepath.Join(root, "docs", "guide"), "index"
	if flags.NArg() == 1 {
		name = strings.TrimSuffix(flags.Arg(0), ".md")
	}
	pages, err := pagesIn(dir)
	if err != nil {
		return err
	}
	if !slices.Contains(pages, name) {
		return fmt.Errorf("unknown page %q: the guide has %s", name, strings.Join(pages, ", "))
	}
	text, err := os.ReadFile(filepath.Join(dir, name+".md"))
	if err != nil {
		return err
	}
	_, err = fmt.Print(withFootnotes(string(text), dir, name))
	return err
}

var link = regexp.MustCompile(`!?\[([^\]]+)\]\(([^)\s]+)\)`)

// withFootnotes replaces the relative links of a page in dir by numbers, because a terminal cannot follow
// them. A list at the end has the command or the file for each number.
func withFootnotes(text, dir, page string) string {
	var targets []string
	parts := strings.Split(text, "```")
	for i := 0; i < len(parts); i += 2 { // the odd parts are code
		parts[i] = link.ReplaceAllStringFunc(parts[i], func(found string) string {
			m := link.FindStringSubmatch(found)
			label, target := m[1], destination(m[2], dir, page)
			if found[0] == '!' {
				label = "Picture: " + label
			}
			if !slices.Contains(targets, target) {
				targets = append(targets, target)
			}
			return fmt.Sprintf("%s [%d]", label, slices.Index(targets, target)+1)
		})
	}
	text = strings.Join(parts, "```") + "\n"
	for i, target := range targets {
		text += fmt.Sprintf("[%d] %s\n", i+1, target)
	}
	return text
}

// destination returns the command that prints the target of a link, or else the target's absolute path.
func destination(target, dir, page string) string {
	if strings.Contains(target, "://") {
		return target
	}
	file, anchor, _ := strings.Cut(target, "#")
	where := filepath.Join(dir, cmp.Or(file, page+".md"))
	if name, isPage := strings.CutSuffix(filepath.Base(where), ".md"); isPage && filepath.Dir(where) == dir {
		where = "labrun guide " + name
	}
	if anchor != "" {
		where += fmt.Sprintf(" (section %q)", strings.ReplaceAll(anchor, "-", " "))
	}
	return where
}

func pagesIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var pages []string
	for _, entry := range entries {
		if name, isPage := strings.CutSuffix(entry.Name(), ".md"); isPage {
			pages = append(pages, name)
		}
	}
	return pages, err
}
