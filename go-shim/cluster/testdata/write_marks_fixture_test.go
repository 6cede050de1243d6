// This test wrote 22032040.tar.gz. Add it to package cluster of that commit with go test -overlay, set FIXTURE to
// an empty directory, and archive that directory.
package cluster_test

import (
	"os"
	"testing"

	"pontoon.dev/go-shim/cluster"
)

func TestWriteMarksFixture(t *testing.T) {
	run(t, "a", func(s *site) {
		s.root = os.Getenv("FIXTURE")
		s.must(cluster.Import(s.dir("x"), address("x"), &durableList{commands: []string{"one", "two"}}, 100))
		s.durable = &durableList{}
		s.start("a")
		server := s.servers["a"]
		s.must(server.Init(s.ctx()))
		for _, command := range []string{"one", "two"} {
			_, err := server.Propose(s.ctx(), []byte(command))
			s.must(err)
		}
		index, err := server.TakeSnapshot(s.ctx())
		s.must(err)
		s.Log("the snapshot's index is", index)
	})
}
