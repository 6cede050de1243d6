package main

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/cli"
)

func TestGuidePrintsItsPages(t *testing.T) {
	for want, args := range map[string][]string{
		"# Common Raft bugs":            {"guide"},
		"# Granting and counting votes": {"guide", "votes"},
		"# When to reset the election":  {"guide", "timers.md"},
		"# Membership changes":          {"guide", "membership"},
	} {
		if code, out, words := result(t, command(t, nil, args...)); code != 0 || !strings.HasPrefix(out, want) {
			t.Errorf("%v: exit code %d\n%s%s", args, code, out, words)
		}
	}
	if code, _, words := result(t, command(t, nil, "guide", "../labrun")); code != cli.ExitUsage || !strings.Contains(words, "unknown page") || !strings.Contains(words, "timers, votes") {
		t.Errorf("exit code %d\n%s", code, words)
	}
}

// guidePages returns the path of each page of the guide by its name.
func guidePages(t *testing.T) map[string]string {
	pages := map[string]string{}
	paths, _ := filepath.Glob(filepath.Join(root(t), "docs", "guide", "*.md")) // the pattern is valid
	for _, path := range paths {
		pages[strings.TrimSuffix(filepath.Base(path), ".md")] = path
	}
	return pages
}

func TestInstalledGuideHasWorkingLinks(t *testing.T) {
	t.Parallel()
	env, links := installedEnv(t), 0
	footnote := regexp.MustCompile(`(?m)^\[\d+\] (.*?)(?: \(section "(.*)"\))?$`)
	pages := guidePages(t)
	for page := range pages {
		cmd := exec.Command(filepath.Join(sharedDir, "bin", "labrun"), "guide", page)
		cmd.Dir, cmd.Env = sharedDir, env
		code, out, words := result(t, cmd)
		if code != 0 || docLink.MatchString(out) {
			t.Errorf("%s: exit code %d, link %q\n%s", page, code, docLink.FindString(out), words)
		}
		for _, m := range footnote.FindAllStringSubmatch(out, -1) {
			target := m[1]
			if name, isCommand := strings.CutPrefix(target, "labrun guide "); isCommand {
				target = pages[name]
			} else if strings.HasPrefix(target, root(t)) {
				t.Errorf("%s: %s is in the clone", page, target)
			}
			if links++; !strings.Contains(target, "://") && !leads(target, strings.ReplaceAll(m[2], " ", "-")) {
				t.Errorf("%s: %s leads nowhere", page, m[0])
			}
		}
	}
	if links < len(pages) || links == 0 {
		t.Errorf("%d pages have %d links", len(pages), links)
	}
}

func TestGuideIndexNamesEveryPage(t *testing.T) {
	_, index, _ := result(t, command(t, nil, "guide"))
	for name := range guidePages(t) {
		if name != "index" && !strings.Contains(index, "] labrun guide "+name+"\n") {
			t.Errorf("the index does not give the command for %s", name)
		}
	}
}
