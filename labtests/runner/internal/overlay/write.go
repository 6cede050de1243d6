package overlay

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/overlay/workspace"
)

// generatedDir is the directory below Work with the files that replace or extend the tree's.
const generatedDir = "generated"

// Write writes the overlay, and what joins the tree with Pontoon.
func (o *Overlay) Write() error {
	replace := map[string]string{}
	for i, f := range o.plan.Packages() {
		texts, err := f.Edited()
		if err != nil {
			return err
		}
		for name, text := range texts {
			// Directories of their own, so that go does not take the files for a
			// package of the workspace's directory. Two packages may have one name.
			file := filepath.Join(o.Work, generatedDir, fmt.Sprint(f.Name, ".", i), name)
			if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
				return err
			}
			if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
				return err
			}
			replace[filepath.Join(f.Dir, name)] = file
		}
		for _, name := range f.Hidden {
			replace[filepath.Join(f.Dir, name)] = "" // go takes it for deleted
		}
	}
	src, err := workspace.ImportedSrc(o.Tree, o.Work)
	if err != nil {
		return err
	}
	for path, file := range maps.Clone(replace) { // go matches the paths as text
		if rest, ok := strings.CutPrefix(path, o.Tree.Src); ok {
			replace[src+rest] = file
		}
	}
	// No package that a lab imports needs the shim's requirements. In a workspace, go would still
	// download their go.mod files, and raise the lab's own versions of them.
	shimMod := filepath.Join(o.Shim, "go.mod")
	bare, err := workspace.WithoutRequirements(shimMod)
	if err != nil {
		return err
	}
	patched := map[string]string{shimMod: bare}
	maps.Copy(patched, o.Patched)
	for path, text := range patched {
		file := filepath.Join(o.Work, fmt.Sprint("patched-", len(replace), "-", filepath.Base(path)))
		if err := os.WriteFile(file, []byte(text), 0o666); err != nil {
			return err
		}
		replace[path] = file
	}
	if o.Tree.NoGoMod {
		file := filepath.Join(o.Work, "lab.mod")
		if err := os.WriteFile(file, fmt.Appendf(nil, "module %s\n\ngo %s\n", strconv.Quote(o.Tree.Module), o.Tree.GoLine), 0o666); err != nil {
			return err
		}
		replace[filepath.Join(o.Tree.ModDir, "go.mod")] = file
	}
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return err
	}
	if err := os.WriteFile(o.jsonFile(), text, 0o666); err != nil {
		return err
	}
	o.env, err = workspace.Write(o.Tree, o.Shim, o.Work, o.imports())
	return err
}

func (o *Overlay) jsonFile() string { return filepath.Join(o.Work, "overlay.json") }

// Flags are what go list, build and test need on the command line.
func (o *Overlay) Flags() []string {
	flags := []string{"-overlay=" + o.jsonFile()}
	if !o.Library() && !o.Raft.Attached() {
		flags = append(flags, "-tags=pontoon_none")
	}
	return flags
}

// Env returns the settings that go needs in its environment. Call it after Write.
func (o *Overlay) Env() []string { return slices.Clone(o.env) }

// Generated reports whether labrun generated the file that the compiler names by path.
func (o *Overlay) Generated(path string) bool {
	if strings.HasPrefix(path, filepath.Join(o.Work, generatedDir)) {
		return true
	}
	return o.Raft.Sources() == nil && slices.ContainsFunc(o.plan.Packages(), func(f *rewrite.Files) bool {
		return f.Dir == filepath.Dir(path) && slices.Contains(f.Replaced(), filepath.Base(path))
	})
}
