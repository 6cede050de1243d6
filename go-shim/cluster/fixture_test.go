//go:build go1.25

package cluster_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"pontoon.dev/go-shim/cluster"
)

func TestDirectoriesOfRelease013OpenAndRecover(t *testing.T) {
	for _, isRecovered := range []bool{false, true} {
		root := t.TempDir()
		if output, err := exec.Command("tar", "-C", root, "-xzf", "testdata/542ceaf8.tar.gz").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		run(t, "abc", func(s *site) {
			s.root = root
			for i := range 10 {
				s.written = append(s.written, fmt.Sprint(i, strings.Repeat(".", 500)))
			}
			s.copyDir("a", "x")
			s.is(s.open("x"), cluster.ErrWrongAddress, "belongs to a:7001")
			if isRecovered {
				s.wipe("ab")
				s.must(cluster.Recover(s.dir("c"), address("c")))
			}
			s.start("abc")
			s.settle("abc")
			s.write("b")
		})
	}
}
