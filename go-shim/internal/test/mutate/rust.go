package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

//go:embed switch.rs.txt
var rustSwitch string

// crateTests has the arguments of cargo test for each crate. Tests that start a compiler are left out.
var crateTests = map[string]string{
	"rust/core":  "-p pontoon-core -p pontoon-sim -p pontoon-ffi --lib --test paper --test golden --test seeds",
	"rust/store": "-p pontoon-store --lib --test store",
	"rust/ffi":   "-p pontoon-ffi --lib",
}

// replayTests expect a stored plan of the simulator to take a certain course. Harmless changes of timing
// make them fail too, so they would inflate the score.
const replayTests = "--skip stored_plans_reach_their_situation --skip an_old_leader_promoted"

type crate struct {
	dir    string
	lister string // the program that rust/mutate builds
}

func (c crate) isSource(file string) bool {
	return isWithin(file, c.dir+"/src") && filepath.Ext(file) == ".rs" && !strings.HasSuffix(file, "tests.rs")
}

func (c crate) sites(source []byte) ([]site, error) {
	lister := exec.Command(c.lister)
	lister.Stdin = bytes.NewReader(source)
	lister.Stderr = os.Stderr
	listed, err := lister.Output()
	if err != nil {
		return nil, err
	}
	var sites []site
	for lines := bytes.NewReader(listed); lines.Len() > 0; {
		var s site
		_, err := fmt.Fscanln(lines, &s.kind, &s.code.start, &s.code.end, &s.operator.start, &s.operator.end)
		if err != nil {
			return nil, err
		}
		sites = append(sites, s)
	}
	return sites, nil
}

func (c crate) addSwitches(files tree, sample []site) {
	wrap(files, sample, syntax{on: "crate::mutation::on", compare: "crate::mutation::compare", ref: "&"})
	root := c.dir + "/src/lib.rs"
	module := strings.ReplaceAll(rustSwitch, "$COUNT", strconv.Itoa(len(sample)))
	files[root] = []byte("#![allow(warnings)] " + string(files[root]) + module)
}

func (c crate) build(ctx context.Context, work string) ([]*test, error) {
	args := strings.Fields("test --quiet --offline --no-run --message-format=json-render-diagnostics " + crateTests[c.dir])
	args = append(args, "--target-dir", filepath.Join(work, "target"))
	messages, err := output(ctx, filepath.Join(work, "tree"), tool("cargo"), args...)
	if err != nil {
		return nil, err
	}
	var tests []*test
	for decoder := json.NewDecoder(strings.NewReader(messages)); decoder.More(); {
		var built struct {
			Executable string
			Manifest   string `json:"manifest_path"`
			Target     struct{ Name string }
			Profile    struct{ Test bool }
		}
		if err := decoder.Decode(&built); err != nil {
			return nil, err
		}
		if !built.Profile.Test {
			continue
		}
		dir := filepath.Dir(built.Manifest)
		names, err := output(ctx, dir, built.Executable, strings.Fields("--list --format=terse "+replayTests)...)
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(strings.ReplaceAll(names, ": test\n", "\n")) {
			command := []string{built.Executable, "--exact", name}
			tests = append(tests, &test{name: built.Target.Name + "/" + name, dir: dir, command: command})
		}
	}
	return tests, nil
}
