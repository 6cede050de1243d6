// Package guide is the command labrun guide, which prints the guide to Raft bugs.
package guide

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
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
	name := "index"
	if flags.NArg() == 1 {
		name = strings.TrimSuffix(flags.Arg(0), ".md")
	}
	pages, err := pagesIn(root)
	if err != nil {
		return err
	}
	if pages[name] == "" {
		return fmt.Errorf("unknown page %q: the guide has %s", name, strings.Join(slices.Sorted(maps.Keys(pages)), ", "))
	}
	text, err := os.ReadFile(pages[name])
	if err != nil {
		return err
	}
	_, err = fmt.Print(withFootnotes(string(text), pages[name], pages))
	return err
}

var link = regexp.MustCompile(`!?\[([^\]]+)\]\(([^)\s]+)\)`)

// withFootnotes replaces the relative links of the page at path by numbers, because a terminal cannot follow
// them. A list at the end has the command or the file for each number.
func withFootnotes(text, path string, pages map[string]string) string {
	var targets []string
	parts := strings.Split(text, "```")
	for i := 0; i < len(parts); i += 2 { // the odd parts are code
		parts[i] = link.ReplaceAllStringFunc(parts[i], func(found string) string {
			m := link.FindStringSubmatch(found)
			label, target := m[1], destination(m[2], path, pages)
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
func destination(target, where string, pages map[string]string) string {
	if strings.Contains(target, "://") {
		return target
	}
	file, anchor, _ := strings.Cut(target, "#")
	if file != "" {
		where = filepath.Join(filepath.Dir(where), file)
	}
	for name, path := range pages {
		if path == where {
			where = "labrun guide " + name
		}
	}
	if anchor != "" {
		where += fmt.Sprintf(" (section %q)", strings.ReplaceAll(anchor, "-", " "))
	}
	return where
}

// pagesIn returns the path of each page by its name.
func pagesIn(root string) (map[string]string, error) {
	dir := filepath.Join(root, "docs", "guide")
	entries, err := os.ReadDir(dir)
	pages := map[string]string{}
	for _, entry := range entries {
		if name, isPage := strings.CutSuffix(entry.Name(), ".md"); isPage {
			pages[name] = filepath.Join(dir, entry.Name())
		}
	}
	return pages, err
}
