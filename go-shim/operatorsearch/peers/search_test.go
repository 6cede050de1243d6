package peers

import "testing"

func TestSearchFindsNoViolation(t *testing.T) { mode(pontoon).Search(t, 15) }

// regressions are shrunk plans that once violated a property.
var regressions = map[string]string{
	"clone of an only member":   "1 init bound formatted 1; clone 0 1 0 0",
	"init on a disk that hangs": "3 no-init bound formatted 1; break-disk 0 2 0 1; init 0 0 0 0",
}

// TestReplay runs the plan of the flag -plan, or else the regressions.
func TestReplay(t *testing.T) { mode(pontoon).Replay(t, regressions) }
