package overlay

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/overlay/rewrite"
)

// Listed is what go list says of one package.
type Listed struct {
	ImportPath, Dir, ForTest                     string
	GoFiles, CgoFiles, TestGoFiles, XTestGoFiles []string

	Standard  bool
	Module    *Module           // nil without modules
	ImportMap map[string]string // the imports whose text is not the package's ImportPath
}

// Module is what go list says of a package's module.
type Module struct {
	Version string
	Replace *Module
}

// Verify asks go what it would compile, and returns the import path of the
// package to test. A key of an overlay that matches no file is ignored in
// silence, and then the student's own Raft would be tested: so this is an error
// unless every package consists of exactly the planned files, and what they are
// to have of Pontoon is among what they import.
func (o *Overlay) Verify(ctx context.Context, goPath string, env, flags []string) (string, error) {
	for _, f := range o.plan.Packages() {
		for _, name := range f.Hidden {
			if _, err := os.Lstat(filepath.Join(f.Dir, name)); err != nil {
				return "", fmt.Errorf("a file of the tree was removed while labrun read it: %w", err)
			}
		}
	}
	args := append([]string{"list", "-deps", "-test", "-json=ImportPath,Dir,ForTest,GoFiles,CgoFiles,TestGoFiles,XTestGoFiles,Standard,Module,ImportMap"}, flags...)
	cmd := gotool.Command(ctx, o.Dir, env, goPath, args...)
	var out, words bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &words
	if err := gotool.Run(ctx, cmd); err != nil {
		if ctx.Err() != nil {
			return "", err
		}
		if missing := o.missing(words.String()); missing != "" {
			return "", fmt.Errorf("the lab's package %s is missing, which package %s needs: restore %s", path.Base(missing), o.Name, filepath.Join(o.Tree.Src, missing))
		}
		if match := unnamed.FindStringSubmatch(words.String()); match != nil && o.Tree.NoGoMod {
			return "", fmt.Errorf("package %s needs the module of %s, which the lab's go.mod names, and %s has none: restore go.mod and go.sum there", o.Name, match[1], o.Tree.Src)
		}
		if match := notInGopath.FindStringSubmatch(words.String()); match != nil {
			return "", fmt.Errorf("package %s needs %s, which is not in GOPATH, and go does not download packages for a lab with GOPATH imports: copy it to %s",
				o.Name, match[1], filepath.Join(cmp.Or(o.Tree.GoPath, "$GOPATH"), "src", match[1]))
		}
		if why := cmp.Or(gotool.Unfetched(words.String()), gotool.Reason(words.String())); why != "" {
			return "", fmt.Errorf("package %s %s does not load: %s", o.Name, o.With(), why)
		}
		return "", fmt.Errorf("go cannot load package %s %s (%w; %s):\n%s", o.Name, o.With(), err, o.Describe(), words.Bytes())
	}
	return o.check(&out)
}

// unnamed matches what go says of a module that no go.mod names.
var unnamed = regexp.MustCompile(`(?:no required module provides package|cannot find module providing package) ([^\s;:]+)`)

// notInGopath matches go's error for an import that no GOPATH entry has.
var notInGopath = regexp.MustCompile(`cannot find package "([^"]+)" in any of`)

// missing returns the directory, below the tree's source, of a package of the
// tree's own module that go says it cannot find; "" if it says nothing like it.
func (o *Overlay) missing(words string) string {
	if o.Tree.Module == "" {
		return ""
	}
	match := regexp.MustCompile(`(?:provides package|package) ` + regexp.QuoteMeta(o.Tree.Module) + `/([\w./-]+?)(?:[;:]| is not in )`).FindStringSubmatch(words)
	if match == nil {
		return ""
	}
	return match[1]
}

func (o *Overlay) check(out io.Reader) (string, error) {
	found := map[string]Listed{} // by directory
	o.Listed = map[string]*Listed{}
	imported := map[string]bool{}
	for decoder := json.NewDecoder(out); ; {
		var p Listed
		err := decoder.Decode(&p)
		if err == io.EOF {
			break
		}
		if err != nil {
			return "", fmt.Errorf("go list did not print valid JSON: %w", err)
		}
		if real, err := filepath.EvalSymlinks(p.Dir); err == nil && o.Tree.LacksSrc() {
			p.Dir = real
		}
		if _, again := found[p.Dir]; !again && p.ForTest == "" && len(p.GoFiles) > 0 {
			found[p.Dir], o.Listed[p.ImportPath] = p, &p
		}
		imported[p.ImportPath] = true
	}
	for _, path := range o.imports() {
		if !imported[path] {
			return "", fmt.Errorf("the overlay had no effect: package %s in %s does not import %s", o.Name, o.Dir, path)
		}
	}
	for dir, p := range found {
		if o.Tree.Students(dir) && !slices.ContainsFunc(o.plan.Packages(), func(f *rewrite.Files) bool { return f.Dir == dir }) {
			return "", fmt.Errorf("go would compile the checkout's own package %s, and labrun cannot determine why", p.ImportPath)
		}
	}
	for _, f := range o.plan.Packages() {
		p, ok := found[f.Dir]
		if !ok && slices.Contains(o.plan.Others, f) {
			continue // what nothing imports here
		}
		if !ok {
			return "", fmt.Errorf("the overlay had no effect: go finds no package %s in %s", f.Name, f.Dir)
		}
		want := slices.Concat(f.Kept, f.Replaced(), f.Added)
		slices.Sort(want)
		got := slices.Concat(p.GoFiles, p.CgoFiles, p.TestGoFiles, p.XTestGoFiles)
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return "", fmt.Errorf("the overlay had only a partial effect: go would compile %v in %s, instead of %v", got, f.Dir, want)
		}
	}
	return found[o.Dir].ImportPath, nil
}
