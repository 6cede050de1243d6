package core

import "testing"

// cgo rejects a pointer into an object that has unpinned pointers, unless the library's arguments avoid its check.
func TestMakeAcceptsSlicesOfAStructWithPointers(t *testing.T) {
	service := &struct {
		other  *int
		voters [1]uint64
		state  [5]byte
	}{other: new(int), voters: [1]uint64{1}}
	stored := &Stored{Term: 1, Snapshot: Snapshot{Index: 1, Term: 1, Data: service.state[:]}}
	node, err := Make(Config{ID: 1, Voters: service.voters[:]}, stored, 0)
	if err != nil {
		t.Fatal(err)
	}
	node.Free()
}
