package explain

import (
	"io"

	"pontoon.dev/go-shim/trace"
)

// WithOutput is Of for a test whose output is known.
func WithOutput(t *trace.Trace, printed string) []Finding { return With(t, Options{Output: printed}) }

// Write writes the findings of t with the default view.
func Write(w io.Writer, t *trace.Trace, f []Finding) { _ = WriteView(w, t, f, View{}) }
