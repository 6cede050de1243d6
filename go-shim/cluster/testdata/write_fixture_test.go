// This test wrote 542ceaf8.tar.gz. Add it to package cluster of that commit with go test -overlay, set FIXTURE to
// an empty directory, and archive that directory.
package cluster_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestWriteFixture(t *testing.T) {
	run(t, "abc", func(s *site) {
		s.root = os.Getenv("FIXTURE")
		s.start("abc")
		s.must(s.servers["a"].Init(s.ctx()))
		for i := range 10 {
			command := fmt.Sprint(i, strings.Repeat(".", 500))
			_, err := s.servers["a"].Propose(s.ctx(), []byte(command))
			s.must(err)
			s.written = append(s.written, command)
		}
		s.settle("abc")
	})
}
