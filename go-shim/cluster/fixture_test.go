package cluster_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/cluster"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/internal/test/manual"
	"pontoon.dev/go-shim/raft"
)

func TestDirectoriesOfRelease013OpenAndRecover(t *testing.T) {
	for _, isRecovered := range []bool{false, true} {
		root := unpack(t, "testdata/542ceaf8.tar.gz")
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

// openDurableFixture runs a test on the directory of host a that release 0.1.4 wrote for a DurableFSM.
func openDurableFixture(t *testing.T, test func(s *site)) {
	root := unpack(t, "testdata/332d137c.tar.gz")
	run(t, "", func(s *site) {
		s.root = root
		s.written = []string{"one", "two", "three"}
		s.durable = &durableList{}
		s.durable.commands = []string{"one", "two"}
		s.durable.index.Store(4) // of the snapshot
		test(s)
	})
}

func TestDurableDirectoryOfRelease014Opens(t *testing.T) {
	openDurableFixture(t, func(s *site) {
		s.start("a")
		s.settle("a")
		s.write("a")
	})
}

func TestFileFSMOfRelease014AllowsRecoveryWithoutTheSnapshot(t *testing.T) {
	openDurableFixture(t, func(s *site) {
		s.copyDir("a", "x")
		s.must(os.RemoveAll(filepath.Join(s.dir("x"), "snapshots")))
		s.must(cluster.Recover(s.dir("x"), address("x")))
		s.start("x")
		s.settle("x")
		s.write("x")
	})
}

func TestMarksOfRelease040RejectOtherDataAndOpen(t *testing.T) {
	root := unpack(t, "testdata/22032040.tar.gz")
	for host, cause := range map[string]string{"a": "has data but no index", "x": "the imported or restored state would replace"} {
		run(t, host, func(s *site) {
			s.root = root
			s.fsm = &durableList{commands: []string{"other"}}
			s.is(s.open(host), raft.ErrNotEmpty, cause)
			s.written = []string{"one", "two"}
			s.startWith(host, true)
			s.settle(host)
			s.write(host)
		})
	}
}

func TestRemedyForAMissingFileFSMWorksAtANewAddress(t *testing.T) {
	root := unpack(t, "testdata/542ceaf8.tar.gz")
	run(t, "abc", func(s *site) {
		s.root = root
		s.copyDir("a", "x")
		s.must(os.RemoveAll(filepath.Join(s.dir("x"), "snapshots")))

		// The original directories supply the state that the DurableFSM of the copy holds.
		s.start("bc")
		s.durable = &durableList{}
		s.start("a")
		s.must(s.servers["a"].Read(s.ctx()))
		s.crash("abc")
		s.written = slices.Clone(s.durable.commands)
		if len(s.written) != 10 {
			s.Fatalf("the fixture has %d commands", len(s.written))
		}

		file := filepath.Join(s.dir("x"), "fsm")
		s.is(cluster.Recover(s.dir("x"), address("x")), raft.ErrCorrupt, "write the word durable into "+file)
		s.must(os.WriteFile(file, []byte("durable\n"), 0o600))
		s.must(cluster.Recover(s.dir("x"), address("x")))
		s.peers = "xy"
		s.start("x")
		s.durable = nil
		s.start("y")
		s.settle("xy")
		s.write("y")
	})
}

func TestOnlyVoterWithAStoredWildcardOpensAfterTheAdvisedRecovery(t *testing.T) {
	openDurableFixture(t, func(s *site) {
		_, err := datadir.Dir(s.dir("a")).Recover(0, "0.0.0.0:7001") // cluster.Recover rejects a wildcard
		s.must(err)
		err = s.open("a")
		s.is(err, cluster.ErrWrongAddress, "no server can have the stored address")
		manual.Expect(s, err, "is a wildcard such as `0.0.0.0`, recover")
		s.must(cluster.Recover(s.dir("a"), address("a")))
		s.start("a")
		s.settle("a")
		s.write("a")
	})
}

// unpack extracts an archive into a new directory.
func unpack(t *testing.T, archive string) string {
	root := t.TempDir()
	if output, err := exec.Command("tar", "-C", root, "-xzf", archive).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return root
}
