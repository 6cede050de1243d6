// Package guide is the command labrun guide, which prints the guide to Raft bugs.
package guide

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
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
	_, err = fmt.Printf("%s\nThe guide's pages and pictures are in %s\n", text, dir)
	return err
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
