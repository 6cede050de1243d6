package overlay

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/fixture"
	"pontoon.dev/labrun/internal/overlay/internal/testlab"
	"pontoon.dev/labrun/internal/overlay/rewrite"
	"pontoon.dev/labrun/internal/virtual"
)

// No file that labrun puts into a package imports anything under a name that a student
// may have.
func TestFilesOfOursHaveNamesOfTheirOwn(t *testing.T) {
	t.Parallel()
	for _, year := range fixture.Years() {
		for _, name := range []string{"2A", "kv"} {
			o := planWith(t, testlab.Part(t, testlab.Write(t, year, false), name), Options{Trace: true})
			for name, file := range map[string]func() (string, error){
				virtual.EntryName: func() (string, error) { return virtual.Entry(o.Name, nil) },
				virtual.ProbeName: func() (string, error) { return virtual.ProbeFile(o.Name) },
			} {
				text, err := file()
				if err == nil {
					err = o.Add(name, text)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			if err := o.Pace(); err != nil {
				t.Fatal(err)
			}
			for _, f := range o.plan.Packages() {
				for name, text := range f.Texts {
					file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
					if err != nil {
						t.Fatal(err)
					}
					for _, spec := range file.Imports {
						if spec.Name == nil || spec.Name.Name != "_" && !strings.HasPrefix(spec.Name.Name, rewrite.Prefix) {
							t.Errorf("%d, %s: it imports %s", year, filepath.Join(f.Name, name), spec.Path.Value)
						}
					}
				}
			}
		}
	}
}
