// This test wrote 332d137c.tar.gz. Add it to package cluster of that commit with go test -overlay, set FIXTURE to
// an empty directory, and archive that directory.
package cluster_test

import (
	"os"
	"testing"
)

func TestWriteDurableFixture(t *testing.T) {
	run(t, "a", func(s *site) {
		s.root = os.Getenv("FIXTURE")
		s.durable = &durableList{}
		s.start("a")
		server := s.servers["a"]
		s.must(server.Init(s.ctx()))
		propose := func(command string) {
			_, err := server.Propose(s.ctx(), []byte(command))
			s.must(err)
		}
		propose("one")
		propose("two")
		index, err := server.TakeSnapshot(s.ctx())
		s.must(err)
		s.Log("the snapshot's index is", index)
		propose("three")
	})
}
