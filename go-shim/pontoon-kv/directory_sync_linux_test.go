package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStartNamesAFailedSyncOfADirectory(t *testing.T) {
	t.Parallel()
	c := newIdleCluster(t)
	for _, existing := range []string{".", "log"} {
		p := c.add(os.Args[0])
		c.must(os.MkdirAll(filepath.Join(p.folder, existing), 0o700))
		p.disk("directories")
		c.start(p, "-peers", p.listen)
		c.until("the server has exited", p.hasExited)
		if output := c.output(p); !strings.Contains(output, "cannot sync a directory: Invalid argument") {
			t.Errorf("with the directory %q: %s", existing, output)
		}
	}
}
