package rig

import (
	"strings"
	"testing"
)

type blob []byte

// unusual has no method in the lab's exact form.
type unusual struct {
	index uint64
	Kill  func() error
}

func (*unusual) GetState() (int, int64, bool)                 { return 2, 7, true }
func (*unusual) Start(c any, _ ...string) (int, int, bool)    { return c.(int), 7, true }
func (*unusual) CondInstallSnapshot(int, string, []byte) bool { return true }

func (u *unusual) Snapshot(index uint64, _ blob) bool {
	u.index = index
	return true
}

func TestMethodsAreCalledInOtherForms(t *testing.T) {
	isKilled := false
	u := &unusual{Kill: func() error { isKilled = true; return nil }}
	r, err := bindRaft(u, 2)
	if err != nil {
		t.Fatal(err)
	}
	r.snapshot(5, nil)
	r.kill()
	term, leads := r.getState()
	index, _, _ := r.start(9)
	if u.index != 5 || !isKilled || term != 7 || !leads || index != 9 {
		t.Error(u.index, isKilled, term, leads, index)
	}
	if r.condInstall != nil {
		t.Error("an index would be converted to a string")
	}
}

func TestUnknownResultOfGetStateIsRejected(t *testing.T) {
	if _, err := bindRaft(&unusual{}, 1); err == nil || !strings.Contains(err.Error(), "cannot call GetState") {
		t.Error(err)
	}
}
