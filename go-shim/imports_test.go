package shim_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// labPackages has, for each module's directory, the packages that labrun can put into a lab's build.
var labPackages = map[string][]string{
	".":                  {"./lab/...", "./trace/...", "./raft", "./rsm"},
	"../labtests/inject": {"./..."},
}

// labrun supplies a lab with these modules, and with none of the modules that they require.
func TestLabsNeedOnlyTheStandardLibrary(t *testing.T) {
	const foreignPath = `{{if not .Standard}}{{if not .Module.Main}}{{if ne .Module.Path "pontoon.dev/go-shim"}}` +
		`{{.ImportPath}}{{end}}{{end}}{{end}}`
	for dir, packages := range labPackages {
		for _, goos := range []string{"linux", "darwin"} {
			for _, tags := range []string{"", "race", "pontoon_none", "pontoon_external"} {
				var stderr strings.Builder
				list := exec.Command("go", append([]string{"list", "-deps", "-tags=" + tags, "-f", foreignPath}, packages...)...)
				list.Env = append(os.Environ(), "GOOS="+goos, "CGO_ENABLED=1", "GOWORK=off")
				list.Dir, list.Stderr = dir, &stderr
				foreign, err := list.Output()
				if err != nil {
					t.Fatalf("go list in %s for %s with the tags %q: %v\n%s", dir, goos, tags, err, &stderr)
				}
				if len(foreign) > 0 {
					t.Errorf("on %s with the tags %q, a lab imports packages of other modules:\n%s", goos, tags, foreign)
				}
			}
		}
	}
}
