package reserve

import "testing"

func TestReserveFollowsTheState(t *testing.T) {
	var r Reserve
	for _, step := range []struct{ stateKiB, wantKiB int }{
		{100, 0}, {341, 0}, {342, 1024}, {0, 1024}, {4096, 12288}, {1024, 3072}, {0, 2048},
	} {
		r.Follow(step.stateKiB << 10)
		if got := len(r.blocks) * blockBytes >> 10; got != step.wantKiB {
			t.Errorf("a state of %d KiB has a reserve of %d KiB, want %d", step.stateKiB, got, step.wantKiB)
		}
	}
}
