package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// suite is a set of etcd's tests.
type suite struct {
	packages  []string // below go.etcd.io/etcd/tests/v3
	tags      string
	processes bool // starts etcd's programs
	failing   bool // with failpoints in the server
	subtests  bool // are what counts
}

var suites = map[string][]suite{
	"integration": {{packages: []string{"integration/..."}}},
	"common":      {{packages: []string{"common"}, tags: "integration"}},
	"e2e":         {{packages: []string{"e2e"}, processes: true}, {packages: []string{"common"}, tags: "e2e", processes: true}},
	"robustness":  {{packages: []string{"robustness"}, processes: true, failing: true, subtests: true}},
}

// selection is what a short run of the integration tests covers: members that are killed,
// cut off, added and removed; snapshots, leases, watches and transfers of leadership.
const selection = "^Test(SnapshotAndRestartMember|RemoveMemberAndWALReplay|RestartRemoved|DecreaseClusterSizeOf3|AddMemberAfterClusterFullRotation|" +
	"NetworkPartition5MembersLeaderInMinority|MoveLeader|TransferLeadershipWithLearner|" +
	"V3LeaseFailover|V3LeaseRevokeAndRecover|V3WatchRestoreSnapshotUnsync|V3WatchProgressOnMemberRestart)$"

// choice says which tests of a suite run, and how often.
type choice struct {
	run, skip string // go test's flags
	short     bool   // the selection, unless run says otherwise
	count     int
}

// test runs a suite and ends with a line that counts its tests.
func test(root, raft, name string, tests choice) error {
	if tests.count < 1 {
		return fmt.Errorf("a count of %d runs nothing: use 1 or more", tests.count)
	}
	if name == "kill" {
		return killRounds(root, raft, tests.count)
	}
	if _, ok := suites[name]; !ok {
		return fmt.Errorf("unknown suite %q: use integration, common, e2e, robustness or kill", name)
	}
	if tests.short && tests.run == "" {
		tests.run = selection
	}
	pattern, err := regexp.Compile(strings.Split(tests.run, "/")[0])
	if err != nil {
		return err
	}
	total := &tally{logs: filepath.Join(root, "failed", raft+"-"+name)}
	if err := os.RemoveAll(total.logs); err != nil {
		return err
	}
	// Each pass has new processes: etcd's tests of metrics pass only once in a process.
	for _, s := range slices.Repeat(suites[name], tests.count) {
		if err := s.run(root, raft, tests, pattern, total); err != nil {
			return err
		}
	}
	return total.close()
}

func (s suite) run(root, raft string, tests choice, pattern *regexp.Regexp, total *tally) error {
	m, err := newModule(root, raft, s.failing)
	if err != nil {
		return err
	}
	packages, err := s.find(m, pattern)
	if err != nil || len(packages) == 0 {
		return err
	}
	args := append([]string{"test", "-json", "-vet=off", "-timeout=3h", "-count=1", "-tags=" + s.tags, "-run=" + tests.run, "-skip=" + tests.skip}, m.flags...)
	args = append(args, packages...)
	if s.processes {
		if err := m.build(); err != nil {
			return err
		}
		args = append(args, "-args", "-bin-dir="+m.bin())
	}
	cmd := command(m.dir, "go", args...)
	cmd.Env = append(cmd.Env, "ETCD_VERIFY=all") // etcd checks its own invariants, as in its CI
	// etcd's tests know a member that they have stopped by the error "read: connection reset by
	// peer". gRPC's pooled reader leaves out "read: ", and they fail now and then, on either Raft.
	cmd.Env = append(cmd.Env, "GRPC_GO_EXPERIMENTAL_HTTP_FRAMER_READ_BUFFER_POOLING=false")
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := total.read(out, s.subtests); err != nil {
		return err
	}
	if err := cmd.Wait(); err != nil && total.failed == 0 {
		return fmt.Errorf("go test: %w", err)
	}
	return nil
}

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Example)\w*)\(`)

// find returns the packages that have a test of this pattern, so that a short
// run does not link the others.
func (s suite) find(m *module, pattern *regexp.Regexp) ([]string, error) {
	args := []string{"list", "-f", "{{.ImportPath}} {{.Dir}}"}
	for _, p := range s.packages {
		args = append(args, etcdPath+"tests/v3/"+p)
	}
	out, err := command(m.dir, "go", args...).Output()
	if err != nil {
		return nil, fmt.Errorf("etcd's tests were not found: %w", err)
	}
	var found []string
	for line := range strings.SplitSeq(strings.TrimSpace(string(out)), "\n") {
		path, dir, _ := strings.Cut(line, " ")
		files, _ := fs.Glob(os.DirFS(dir), "*_test.go")
		for i, name := range files {
			files[i] = filepath.Join(dir, name)
		}
		if anyMatches(files, pattern) {
			found = append(found, path)
		}
	}
	return found, nil
}

func anyMatches(files []string, pattern *regexp.Regexp) bool {
	for _, file := range files {
		text, _ := os.ReadFile(file)
		for _, f := range testFunction.FindAllSubmatch(text, -1) {
			if string(f[1]) != "TestMain" && pattern.Match(f[1]) {
				return true
			}
		}
	}
	return false
}
