// Package recording provides traces of seeded labrun runs, for the tests of the timeline page.
// record.go has the command that made each one, and go generate records them again.
package recording

//go:generate go run record.go

import (
	"compress/gzip"
	"embed"
	"io"
	"os"
	"path/filepath"
	"testing"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/tracefile"
)

// The names of the recordings.
const (
	Planted   = "planted"   // a failed test of five textbook Rafts that commit without a majority
	Elections = "elections" // seven Pontoon servers
	Clients   = "clients"   // five Pontoon servers under a key/value service, and its clients
	Snapshots = "snapshots" // three such servers, one of which needs a snapshot
)

//go:embed testdata/*.trace.gz
var files embed.FS

// Load returns a recording and its findings. The caller may change both.
func Load(t testing.TB, name string) (*trace.Trace, []explain.Finding) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("recording %s: %v", name, err)
		}
	}
	file, err := files.Open("testdata/" + name + ".trace.gz")
	must(err)
	unzipped, err := gzip.NewReader(file)
	must(err)
	data, err := io.ReadAll(unzipped)
	must(err)
	path := filepath.Join(t.TempDir(), name+trace.Extension)
	must(os.WriteFile(path, data, 0o600))
	run, err := tracefile.Read(path)
	must(err)
	return run, explain.Of(run)
}
