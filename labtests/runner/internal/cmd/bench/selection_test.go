package bench

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/fixture"
)

var short = Preset{Impls: []string{pontoon, etcd, "tikv", textbook}, Short: true}

// labOf writes a skeleton of a year into a directory named mine.
func labOf(t *testing.T, year int) string {
	t.Helper()
	lab := filepath.Join(t.TempDir(), "mine")
	if err := fixture.Write(root, year, lab); err != nil {
		t.Fatal(err)
	}
	return lab
}

// A star marks an implementation that runs in the bundled lab.
func TestSelectionInACheckout(t *testing.T) {
	for _, c := range []struct {
		year             int
		written          bool
		args, want, note string
	}{
		{2017, true, "", "pontoon yours etcd* tikv* textbook*", ""},
		{2018, true, "", "pontoon yours etcd* tikv* textbook", ""},
		{2020, true, "", "pontoon yours etcd* tikv* textbook", ""},
		{2020, true, "-impl hashicorp,own", "hashicorp* own", ""},
		{2021, true, "", "pontoon yours etcd* tikv textbook", ""},
		{2026, true, "", "pontoon yours etcd tikv textbook", ""},
		{2023, false, "", "pontoon etcd tikv textbook", "Your Raft is left out, because it is unfinished"},
		{2023, true, "-impl etcd,pontoon", "etcd pontoon", ""},
		{2023, false, "-impl pontoon,own", "pontoon own", ""},
	} {
		o, err := short.parse(append(strings.Fields(c.args), "-lab", labOf(t, c.year)))
		if err != nil {
			t.Fatal(err)
		}
		b, err := newBuilder(root, o.lab, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if c.written {
			const work = "package raft\n\nfunc (rf *Raft) ask() { rf.sendRequestVote(0, nil, nil) }\n"
			write(t, b.tree.Raft, map[string]string{"election.go": work})
		}
		impls, notes, err := b.selectImplementations(o)
		var names []string
		for _, impl := range impls {
			name := impl.Name
			if impl.tree.Src != b.tree.Src {
				name += "*"
			}
			names = append(names, name)
		}
		if err != nil || strings.Join(names, " ") != c.want || !strings.Contains(strings.Join(notes, "\n"), c.note) {
			t.Errorf("%+v: got %q, %q, %v", c, names, notes, err)
		}
	}
}

func TestImplementationsTakeTurns(t *testing.T) {
	built := &implementation{programs: map[program]string{labProgram: "probe"}}
	rows := []section{{rows: []row{{mode: "seq"}, {mode: "pipe"}}}}
	var order []int
	for _, turn := range turns([]*implementation{built, {}, built}, rows, 2) {
		order = append(order, turn.implementation)
	}
	if want := []int{0, 2, 0, 2, 2, 0, 2, 0}; !slices.Equal(order, want) {
		t.Errorf("got %v, want %v", order, want)
	}
}

func TestPointlessRuns(t *testing.T) {
	const slow, unfinished = 0, 1
	seq, pipe, test := row{mode: "seq"}, row{mode: "pipe"}, row{mode: "test"}
	done := newResults()
	done.add(turn{row: seq, implementation: slow}, benchreport.Run{TimedOut: true})
	done.add(turn{row: seq, implementation: unfinished}, benchreport.Run{Failure: "x.go:1: no leader within 20 s"})
	for next, want := range map[turn]bool{
		{row: seq, implementation: slow, repeat: 1}:        true,
		{row: pipe, implementation: slow}:                  false,
		{row: pipe, implementation: unfinished}:            true,
		{row: test, implementation: unfinished}:            false,
		{row: test, implementation: unfinished, repeat: 1}: true,
	} {
		if done.isPointless(next) != want {
			t.Errorf("%+v: got %v, want %v", next, !want, want)
		}
	}
}

func TestOnlyChosenRowsAreExplained(t *testing.T) {
	chosen, err := choose(sections, "^outstanding256|/snap100$", false)
	if err != nil {
		t.Fatal(err)
	}
	terms := strings.Join(chosen[0].Terms, "\n")
	wanted := map[string]bool{"256 in flight": true, "snap100: the": true, "conc": false, "snap500": false}
	for word, want := range wanted {
		if strings.Contains(terms, word) != want {
			t.Errorf("%q: got %v, want %v in\n%s", word, !want, want, terms)
		}
	}
}

func TestProbeAndLabTestsRunInEveryLayout(t *testing.T) {
	builds(t)
	for year, name := range map[int]string{2017: pontoon, 2020: textbook, 2026: textbook} {
		b := inLab(t, labOf(t, year))
		impl := b.compiled(t, name, labProgram)
		b.figures(t, impl, row{mode: "seq", servers: 3, commands: 50, size: 16}, "ops_per_s", "rpcs_per_op")
		if run := b.process(t.Context(), impl, testSection(b.tree).rows[0], time.Minute); run.Failure != "" {
			t.Errorf("%d: %s", year, run.Failure)
		}
	}
}
