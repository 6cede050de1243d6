package benchreport

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// FuzzReports writes every report of a document that Read accepts. None may panic.
func FuzzReports(f *testing.F) {
	sample, err := os.ReadFile("testdata/sample.json")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(bytes.Join(bytes.Fields(sample), nil))
	path := filepath.Join(f.TempDir(), "bench.json")
	f.Fuzz(func(t *testing.T, content []byte) {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		d, err := Read(path)
		if err != nil {
			return
		}
		d.Text(io.Discard)
		d.Summary(io.Discard, Files{})
		d.Markdown(io.Discard)
		d.Benchfmt(io.Discard)
		d.HTML(io.Discard)
	})
}
