package replace

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/overlay/internal/testlab"
)

func TestBundledAdaptersAreWhatLabrunGenerates(t *testing.T) {
	for _, dir := range []string{"raft", "raft1"} {
		tree := testlab.Find(t, filepath.Join(testlab.Root(t), "labtests", "src", dir))
		want, err := bundledAdapter(plan(t, tree).Tested.Texts["raft.go"])
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(tree.Raft, "raft.go")
		if os.Getenv("UPDATE_ADAPTER") != "" {
			testlab.Put(t, file, string(want))
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != string(want) {
			t.Errorf("%s differs from the template (%v): run this test with UPDATE_ADAPTER=1", file, err)
		}
	}
}

func TestOwnRaftOfBundledLabsIsTheSkeleton(t *testing.T) {
	tree := testlab.Find(t, filepath.Join(testlab.Root(t), "labtests", "src", "raft"))
	if tree.Written() {
		t.Error("the adapter counts as a student's solution")
	}
	for _, impl := range []string{Own, tree.Raft} {
		raft, err := FindRaft(impl, tree)
		if err != nil {
			t.Fatal(err)
		}
		p, err := Plan(tree, raft, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := p.Tested.Read("raft.go"); !strings.Contains(string(text), "Your code here") {
			t.Errorf("-impl %s compiles this raft.go:\n%s", impl, text)
		}
	}
}

func TestAdapterTrustsThePersistersSince2021(t *testing.T) {
	for _, year := range []int{2017, 2020, 2021, 2026} {
		if got := shapeOf(testlab.Write(t, year, false)).PersisterCopies; got != (year >= 2021) {
			t.Errorf("%d: PersisterCopies is %v", year, got)
		}
	}
}

func TestAdaptersOnDiskDoNotTrustThePersister(t *testing.T) {
	tree := testlab.Write(t, 2023, false)
	bundled, err := bundledAdapter(plan(t, tree).Tested.Texts["raft.go"])
	if err != nil {
		t.Fatal(err)
	}
	attached, err := NewReplacement(tree, nil, false)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"bundled": string(bundled), "attached": attached.Replaced[0].Texts["raft.go"]} {
		if !strings.Contains(text, "Persister:") || strings.Contains(text, "PersisterCopies") {
			t.Errorf("the %s adapter must pass the persister without PersisterCopies", name)
		}
	}
}
