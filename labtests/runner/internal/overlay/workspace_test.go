package overlay

import (
	"path/filepath"
	"testing"
)

func TestGopathOverlayCanBeWrittenAgain(t *testing.T) {
	o, err := New(lab(t, 2018, false), Options{Shim: filepath.Join(pontoonRoot(t), "go-shim"), Work: t.TempDir()})
	for attempt := 0; attempt < 2 && err == nil; attempt++ {
		err = o.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
}
