// Command suite runs etcd's own tests and rounds of kill -9 on an etcd with
// Pontoon's Raft or with its own. make etcd and make test-etcd call it.
//
// etcd itself is not in this repository: Go's module proxy has it, and go.mod
// (3.6) or etcd37.mod says which release. Each Raft gets a scratch module in the folder -work, with
// this go.mod, and pontoon-etcd puts Pontoon under it as under anybody's module.
//
// Some of etcd's tests fail for reasons other than Raft:
//
//   - In e2e of 3.6, TestEtcdExampleConfig, TestSnapshotCatchupEntriesFlag, TestV2DeprecationEnforceDefaultValue and
//     TestConnectionRejectMessage fail on both Rafts, and leave processes behind that make other tests skip.
//     TestEtcdPeerLocalAddr needs the internet. Run this suite on an idle machine.
//   - robustness can report "Linearization failed" for a linearizable history if a client sends the same put twice.
//     The harness then confuses the two puts when it shortens the operations.
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	work := flag.String("work", "", "directory for modules, programs and logs")
	raft := flag.String("raft", pontoon, "which Raft etcd runs on: pontoon or own")
	flag.StringVar(&version, "etcd", defaultVersion, "version of etcd: 3.6 or 3.7")
	name := flag.String("suite", "integration", "which tests: integration, common, e2e, robustness, or kill for rounds of kill -9")
	var tests choice
	flag.StringVar(&tests.run, "run", "", "only tests that match this regular expression")
	flag.StringVar(&tests.skip, "skip", "", "all but the tests that match this regular expression")
	flag.BoolVar(&tests.short, "short", false, "run a selection that takes about three minutes")
	flag.IntVar(&tests.count, "count", 1, "number of runs")
	repeats := flag.Int("repeats", 5, "bench: number of measurements per Raft")
	flag.Parse()
	err := func() error {
		if *raft != pontoon && *raft != own {
			return fmt.Errorf("unknown Raft %q: use pontoon or own", *raft)
		}
		if modfiles[version] == "" {
			return fmt.Errorf("etcd %q is not supported: use 3.6 or 3.7", version)
		}
		root, err := filepath.Abs(*work)
		if err != nil {
			return err
		}
		if version != defaultVersion {
			if strings.HasPrefix(flag.Arg(0), "bench") {
				return fmt.Errorf("the benchmarks run only on etcd %s", defaultVersion)
			}
			root = filepath.Join(root, version)
		}
		switch flag.Arg(0) {
		case "build":
			return build(root, *raft)
		case "test":
			return test(root, *raft, *name, tests)
		case "bench":
			return bench(root, "-repeats", fmt.Sprint(*repeats), "etcd")
		case "bench-service":
			return bench(root, "-repeats", fmt.Sprint(*repeats), "service")
		}
		return fmt.Errorf("give build, test, bench or bench-service after the flags")
	}()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// build makes etcd, etcdctl and etcdutl, and says where they are.
func build(root, raft string) error {
	m, err := newModule(root, raft, false)
	if err == nil {
		err = m.build()
	}
	if err == nil {
		fmt.Printf("etcd, etcdctl and etcdutl are in %s\n", m.bin())
	}
	return err
}

// killRounds builds etcd, and has labtests/bench kill and restart its members under load.
func killRounds(root, raft string, rounds int) error {
	m, err := newModule(root, raft, false)
	if err == nil {
		err = m.build()
	}
	if err != nil {
		return err
	}
	return bench(root, "-kills", fmt.Sprint(rounds), "kill", filepath.Join(m.bin(), "etcd"))
}

// bench runs labtests/bench, which starts clusters of server processes.
func bench(root string, args ...string) error {
	cmd := command("../../../labtests/bench", "go", append([]string{"run", ".", "-work", root}, args...)...)
	cmd.Stdout = os.Stdout
	return cmd.Run()
}
