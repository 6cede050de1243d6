// Package diagnose records the traces of test runs and turns them into findings and HTML pages.
package diagnose

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/explain"
	"pontoon.dev/labrun/internal/timeline"
)

// Findings returns what is wrong in a trace, with full paths of the pages to read.
func Findings(t *trace.Trace, o explain.Options) []explain.Finding {
	found := explain.With(t, o)
	for i := range found {
		if page := &found[i].Rule.Read; *page != "" {
			*page = filepath.Join(documents(), *page)
		}
	}
	return found
}

// documents is the directory that docs is in, if this machine has one.
var documents = sync.OnceValue(checkout.Documents)

// WritePage writes an HTML page of t to a file.
func WritePage(path string, t *trace.Trace, found []explain.Finding, title string) error {
	var page bytes.Buffer
	if err := timeline.Write(&page, t, found, title); err != nil {
		return err
	}
	if err := os.WriteFile(path, page.Bytes(), 0o666); err != nil {
		return fmt.Errorf("-html: %w", err)
	}
	return nil
}
