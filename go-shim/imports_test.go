package shim_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// labPackages are the packages that labrun can put into a lab's build.
var labPackages = []string{"./lab/...", "./trace/...", "./raft", "./rsm", "./kv"}

// labrun supplies a lab with this module, and with none of the modules that it requires.
func TestLabsNeedOnlyTheStandardLibrary(t *testing.T) {
	const foreignPath = `{{if not .Standard}}{{if not .Module.Main}}{{.ImportPath}}{{end}}{{end}}`
	for _, goos := range []string{"linux", "darwin"} {
		for _, tags := range []string{"", "race", "pontoon_none", "pontoon_external"} {
			var stderr strings.Builder
			list := exec.Command("go", append([]string{"list", "-deps", "-tags=" + tags, "-f", foreignPath}, labPackages...)...)
			list.Env = append(os.Environ(), "GOOS="+goos, "CGO_ENABLED=1", "GOWORK=off")
			list.Stderr = &stderr
			foreign, err := list.Output()
			if err != nil {
				t.Fatalf("go list for %s with the tags %q: %v\n%s", goos, tags, err, &stderr)
			}
			if len(foreign) > 0 {
				t.Errorf("on %s with the tags %q, a lab imports packages of other modules:\n%s", goos, tags, foreign)
			}
		}
	}
}
