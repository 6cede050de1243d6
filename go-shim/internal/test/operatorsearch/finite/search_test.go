package finite

import "testing"

func TestSearchFindsNoViolation(t *testing.T) { mode(pontoon).Search(t, 20) }

func TestUnguardedSearchIsSafe(t *testing.T) { mode(pontoon).Unguarded().Search(t, 10) }

// regressions are shrunk plans that once violated a property.
var regressions = map[string]string{
	"long entries on a very slow link": "3 durable 768 3 120 120 10 43; join 6 1 2 0; surge 7 0 13 0",
	"log that fills during a snapshot": "3 files 768 64 120 20 10 1; join 0 7 2 0; surge 3 7 14 1",
	"burst on slow disks":              "3 files 96 1024 0 0 10 1; burst 1 0 0 0; burst 1 1 2 0",
	"snapshot at the end of the plan":  "1 files 96 1024 0 0 10 0; lag 0 0 0 0; stall 0 1 0 0",
}

// TestReplay runs the plan of the flag -plan, or else the regressions.
func TestReplay(t *testing.T) { mode(pontoon).Replay(t, regressions) }
