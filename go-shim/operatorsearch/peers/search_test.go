package peers

import "testing"

func TestSearchFindsNoViolation(t *testing.T) { mode(pontoon).Search(t, 15) }

// regressions are shrunk plans that once violated a property.
var regressions = map[string]string{
	"clone of an only member":                      "1 init bound formatted 1; clone 0 1 0 0",
	"join before the recovered server is observed": "3 init wildcard formatted 2; recover 1 5 9 3000",
	"empty server that does not reach the leader":  "3 init bound formatted 0; break-links 0 1 0 1; wipe 1 0 0 0; write 0 0 0 0",
	"init on a disk that hangs":                    "3 no-init bound formatted 1; break-disk 0 2 0 1; init 0 0 0 0",
}

// TestReplay runs the plan of the flag -plan, or else the regressions.
func TestReplay(t *testing.T) { mode(pontoon).Replay(t, regressions) }
