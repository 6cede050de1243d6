package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/checkout"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/plugin"
	"pontoon.dev/labrun/internal/progress"
	"pontoon.dev/labrun/internal/rustlib"
	"pontoon.dev/labrun/internal/shell"
	textbookraft "pontoon.dev/labrun/internal/textbook"
)

// The implementations that need no directory.
const (
	pontoon  = replace.Pontoon // this checkout's, in the tree under test
	textbook = "textbook"      // the embedded Go Raft, in the tree under test
	own      = replace.Own     // the tree's own
	etcd     = replace.Etcd    // etcd-io/raft, in the tree under test
	hashi    = replace.Hashicorp
)

// about is what a reader has to know of an implementation.
var about = map[string]string{
	pontoon: "Pontoon with the settings of the lab: heartbeats every 150 ms, elections after 300 to 600 ms without one.",
	etcd: "go.etcd.io/raft/v3 3.7 on a RawNode, MemoryStorage and the Persister, one save for each Ready: heartbeats every 100 ms, elections after 1 to 2 s, " +
		"256 messages in flight, PreVote and CheckQuorum off (the library's defaults). Messages are etcd's protobuf; messages that are ready for one server share an RPC, and its reply carries the responses.",
	hashi: "github.com/hashicorp/raft 1.8 with its defaults: timeouts of 1 s, 64 entries in an AppendEntries, PreVote; BatchApplyCh is on, and no log stays behind a snapshot. " +
		"Its stores are in memory and in the Persister, messages are msgpack as on its network transport, and AppendEntries is not pipelined, because labrpc reorders messages.",
	textbook: "a Go Raft in the usual student style, part of labrun.",
	own:      "the Raft that the tree under test contains.",
}

// aboutDirect is added to about if rows without the lab are measured.
var aboutDirect = map[string]string{
	pontoon: "Without the lab: the service profile with its defaults, its transport in memory, and its " +
		"storage.Memory, which copies what changed with every save.",
	etcd: "Without the lab: the same RawNode with MemoryStorage alone; it has no transport, so messages are " +
		"passed in memory, unencoded, and proposals that arrive during a Ready are appended together.",
	hashi: "Without the lab: its InmemTransport, pipelined and unencoded, InmemStore and a BatchingFSM.",
}

// implementation is a Raft that is measured.
type implementation struct {
	benchreport.Implementation
	root     string             // the Pontoon checkout whose programs measure it
	raft     string             // what labrun test -impl calls it
	plugin   *plugin.Plugin     // nil unless it is a shared library
	tree     *labtree.Tree      // that it is measured in
	programs map[program]string // compiled; one that could not be is not there
	tests    map[string]string  // the lab's, by testName
	dirs     map[program]string // where its processes run, if not in the builder's directory

	output   string // of its failed build
	whyMoved string // why it is measured in the bundled lab, and not in the user's checkout; empty if it is not

	isUsers bool // it is the user's Raft, and not one that labrun provides
	implied bool // it is the checkout's own Raft, which -impl does not name
}

// program is what a row is measured with.
type program int

const (
	labProgram    program = iota // the probe and the lab's tests, in package raft
	kvProgram                    // the probe of the key/value service
	directProgram                // labtests/peers/direct, without the lab
)

// builder compiles programs. Nothing is written but below work, and cargo's and
// go's own directories.
type builder struct {
	root, work string
	goPath     string
	goRoot     string // the directory of go's own files
	tree       *labtree.Tree
	built      map[string]string // programs that several implementations need
	log        io.Writer

	mayMove bool // a Raft of labrun's that fails to build or start in tree is measured in the bundled lab
}

// newBuilder finds the tools, and the tree at lab: Pontoon's own if that is "".
func newBuilder(root, lab, work string) (*builder, error) {
	lab, err := nestedLab(cmp.Or(lab, bundledLab(root)))
	if err != nil {
		return nil, err
	}
	tree, err := labtree.Open(lab)
	if err != nil {
		return nil, err
	}
	goPath, err := gotool.Find(tree.Src)
	if err != nil {
		return nil, err
	}
	return &builder{root: root, work: work, goPath: goPath, goRoot: gotool.Root(goPath), tree: tree, built: map[string]string{}, log: os.Stderr}, nil
}

func bundledLab(root string) string { return filepath.Join(root, "labtests", "src", "raft") }

// find returns the implementation that a user names.
func (b *builder) find(name string) (*implementation, error) {
	impl, err := b.identify(name)
	if err != nil {
		return nil, fmt.Errorf("-impl %s: %w", name, err)
	}
	impl.isUsers = name == own || (about[name] == "" && name != plugin.TiKV && impl.raft != pontoon)
	if err := checkTree(impl.tree); err != nil {
		return nil, err
	}
	return impl, impl.placeIn(impl.tree)
}

// placeIn sets the tree in which the implementation is measured, and forgets what was compiled for another.
func (impl *implementation) placeIn(tree *labtree.Tree) error {
	impl.tree, impl.Failure = tree, ""
	impl.programs, impl.dirs, impl.tests = map[program]string{}, map[program]string{}, map[string]string{}
	for _, test := range tree.Tests {
		impl.tests[testName(test)] = test.Name
	}
	if impl.About != about[textbook] {
		return nil
	}
	if err := errors.Join(os.RemoveAll(impl.raft), os.Mkdir(impl.raft, 0o777)); err != nil {
		return err
	}
	return writeFiles(textbookraft.Files(), impl.raft, "", tree)
}

// identify tells what a name means: an implementation that needs no directory, or a
// directory with another Pontoon checkout, a lab tree or a package raft.
func (b *builder) identify(name string) (*implementation, error) {
	impl := &implementation{
		Name: name, About: about[name],
		root: b.root, raft: name, tree: b.tree,
	}
	if name == textbook {
		impl.raft = filepath.Join(b.work, textbook)
	}
	if impl.About != "" {
		return impl, nil
	}
	if found, err := b.identifyPlugin(impl); found || err != nil {
		return impl, err
	}
	dir, other, err := labtree.FindRaft(name)
	if err != nil {
		return nil, fmt.Errorf("%w (or use pontoon, etcd, hashicorp, tikv, textbook or own)", err)
	}
	impl.raft, impl.About = dir, fmt.Sprintf("the package raft in %s, put into the tree under test.", name)
	if root, err := checkout.Find(name); err == nil {
		impl.root, impl.raft = root, pontoon
		impl.About = fmt.Sprintf("the Pontoon checkout in %s, built from its own sources, in the same tree as the others.", name)
	} else if other != nil {
		impl.tree, impl.raft = other, own
		impl.About = fmt.Sprintf("the Raft of the lab tree in %s (year %d), on that tree's network and in its tests.", name, other.Year)
	}
	return impl, nil
}

// neededPrograms returns the programs that measure the rows.
func neededPrograms(sections []section) []program {
	needed := map[program]bool{}
	for _, s := range sections {
		for _, r := range s.rows {
			needed[r.program()] = true
		}
	}
	return slices.Sorted(maps.Keys(needed))
}

// buildAll compiles what the rows need of an implementation.
func (b *builder) buildAll(ctx context.Context, impl *implementation, sections []section) error {
	meter := progress.New(b.log)
	defer meter.End()
	meter.Begin("Building " + impl.Name + ".")
	err := b.buildPrograms(ctx, impl, sections)
	if ctx.Err() == nil && (err != nil || impl.Failure != "") && b.canMove(impl) {
		why := impl.Failure
		if err != nil {
			why = errors.Unwrap(err).Error()
		}
		err = b.rebuildInBundledLab(ctx, impl, sections, "it does not build in this checkout: "+why)
	}
	if impl.Failure != "" {
		fmt.Fprintf(b.log, "%s does not build:\n%s\n", impl.Name, impl.output)
	}
	return err
}

func (b *builder) buildPrograms(ctx context.Context, impl *implementation, sections []section) error {
	for _, p := range neededPrograms(sections) {
		if err := b.build(ctx, impl, p); err != nil {
			return err
		}
	}
	return nil
}

// build compiles a program of an implementation. If go cannot, that is noted as the
// implementation's failure. An error is about what the user said.
func (b *builder) build(ctx context.Context, impl *implementation, p program) error {
	var path string
	var err error
	if p == directProgram {
		path, err = b.direct(ctx, impl)
	} else {
		path, err = b.probe(ctx, impl, p)
	}
	var failed *notBuilt
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &failed):
		impl.Failure, impl.output = failed.why, cmp.Or(failed.words, failed.why)
	case err != nil && impl.implied:
		impl.Failure, impl.output = err.Error(), err.Error()
	case err != nil:
		return fmt.Errorf("-impl %s: %w", impl.Name, err)
	case path != "":
		impl.programs[p] = path
	}
	return nil
}

// probe copies the tree, adds the probe, and has labrun test compile the copy's tests.
func (b *builder) probe(ctx context.Context, impl *implementation, p program) (string, error) {
	kv := p == kvProgram
	tree, part, keep := impl.tree, "all", []string(nil)
	if kv {
		services, err := tree.For(labtree.AllKV)
		if err != nil || tree.Year > 2024 || tree.Year < snapshotYear {
			return "", nil // the tree has no service that the probe is for
		}
		tree, part = services[0], labtree.AllKV
	}
	if err := b.buildPlugin(ctx, impl); err != nil {
		return "", err
	}
	labrun, err := b.labrun(ctx, impl.root)
	if err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(b.work, "tree-")
	if err != nil {
		return "", err
	}
	if impl.dirs[p], err = workingDir(tree, work); err != nil {
		return "", err
	}
	tree, err = copyTree(tree, work)
	if err == nil && kv && impl.raft != pontoon && impl.raft != own {
		keep, err = []string{"-keep", "kvraft"}, useStudentService(b.root, tree)
	}
	if err != nil {
		return "", err
	}
	path := filepath.Join(work, "probe.test")
	copyDaemons := ""
	if tree.Processes() {
		copyDaemons, err = keepDaemons(tree, impl.dirs[p])
		if err != nil {
			return "", err
		}
	}
	goDir, err := b.keepingGo(work, path, copyDaemons)
	if err != nil {
		return "", err
	}
	args := append([]string{"test", "-root", impl.root, "-lab", tree.Raft, "-part", part, "-impl", impl.raft, "-real"}, keep...)
	searched, err := gotool.PathWith(goDir)
	if err != nil {
		return "", err
	}
	// The user's GOFLAGS would apply only to the user's Raft.
	_, err = b.run(ctx, b.work, gotool.Environ("PATH="+searched, "GOFLAGS=-buildvcs=false"), labrun, args...)
	if err != nil {
		return "", inUsersTerms(err, tree, impl.tree)
	}
	return path, b.check(ctx, impl, path, p)
}

// keepingGo writes a stand-in for the command go, and returns its directory. Instead of
// running tests, the stand-in compiles them into the file program. With it on PATH,
// labrun test of any checkout, old or new, hands over the program that it would run.
// The shell commands in before run first.
func (b *builder) keepingGo(work, program, before string) (string, error) {
	dir := filepath.Join(work, "bin")
	const format = `#!/bin/sh
[ "$1" = test ] || exec %[1]s "$@"
%[3]sexec %[1]s "$@" -vet=off -c -o %[2]s
`
	script := fmt.Sprintf(format, shell.Quote(b.goPath), shell.Quote(program), before)
	return dir, errors.Join(os.Mkdir(dir, 0o777), os.WriteFile(filepath.Join(dir, "go"), []byte(script), 0o777))
}

// check makes sure that a program has the probe, and forgets the lab's tests that it
// does not have.
func (b *builder) check(ctx context.Context, impl *implementation, path string, p program) error {
	words, err := b.run(ctx, impl.dirs[p], gotool.Environ(), path, "-test.list", ".")
	if err != nil {
		return err
	}
	names := strings.Fields(words)
	if !slices.Contains(names, probeTest) {
		return fmt.Errorf("labrun test has left the probe out of package %s", filepath.Base(impl.tree.Dir))
	}
	if p == labProgram {
		maps.DeleteFunc(impl.tests, func(_, full string) bool { return !slices.Contains(names, full) })
	}
	return nil
}

// labrun compiles the labrun of a Pontoon checkout. The bundled files belong to this program.
func (b *builder) labrun(ctx context.Context, root string) (string, error) {
	if _, err := os.Stat(filepath.Join(root, rustlib.BundledDir)); err == nil {
		return os.Executable()
	}
	return b.once(ctx, filepath.Join(root, "labtests", "runner"), ".", nil, nil)
}

// direct compiles the bench without the lab, for those that it has.
func (b *builder) direct(ctx context.Context, impl *implementation) (string, error) {
	if !slices.Contains([]string{pontoon, etcd, hashi}, impl.raft) {
		return "", nil
	}
	library, err := rustlib.Build(ctx, impl.root, rustlib.Options{Log: b.log})
	if err != nil {
		return "", err
	}
	flags, env, err := library.Link()
	if err != nil {
		return "", err
	}
	return b.once(ctx, filepath.Join(impl.root, "labtests", "peers"), "./direct", flags, env)
}

// once compiles the program of a package, if that has not been done.
func (b *builder) once(ctx context.Context, dir, pkg string, flags, env []string) (string, error) {
	key := filepath.Join(dir, pkg)
	if b.built[key] == "" {
		path := filepath.Join(b.work, fmt.Sprintf("program%d", len(b.built)))
		env = gotool.Environ(append(env, "GOWORK=off", "GO111MODULE=on", "GOFLAGS=-buildvcs=false", "GOTOOLCHAIN=local")...)
		if _, err := b.run(ctx, dir, env, b.goPath, append(append([]string{"build", "-o", path}, flags...), pkg)...); err != nil {
			return "", err
		}
		b.built[key] = path
	}
	return b.built[key], nil
}

// run runs a command that builds something, and returns what it printed.
func (b *builder) run(ctx context.Context, dir string, env []string, name string, args ...string) (string, error) {
	cmd := gotool.Command(ctx, dir, env, name, args...)
	var words bytes.Buffer
	cmd.Stdout, cmd.Stderr = &words, &words
	err := gotool.Run(ctx, cmd)
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", explain(words.String())
	}
	return words.String(), err
}
