package operatorsearch

import (
	"strings"
	"testing"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/model"
)

func TestSearchFindsNoViolation(t *testing.T) { model.Raft().Search(t, 300) }

func TestUnguardedSearchIsSafe(t *testing.T) { model.Raft().Unguarded().Search(t, 100) }

// regressions are shrunk plans that once violated a property.
var regressions = map[string]string{
	"two clusters name one empty server":           "2 disk bytes 55; other-cluster 4 0 9 0; join 5 6 2 0; join 7 0 4 0; restore 6 3 3 0; recover 2 3 8 17; join 3 4 3 1; snapshot 7 1 8 0; wipe 3 2 9 26",
	"another cluster takes a member's old address": "2 memory bytes 12; recover 6 2 15 0; wipe 0 1 7 4; start 4 3 8 0; crash 2 3 1 150; wipe 7 1 7 0; other-cluster 2 5 0 0; move 5 2 6 0; join 5 2 5 0",
	"wrong address for one of two voters":          "2 memory bytes 0; add 1 2 10 13; write 6 3 4 0",
	"leader leaves just after a follower stopped":  "2 disk bytes 35; join 0 0 6 0; crash 4 3 14 0; remove 3 4 7 0",
	"second process with the leader's ID":          "3 memory bytes 14; join 5 2 4 0",
	"shrunk cluster without a commit index":        "2 no-commit-index bytes 11; remove 6 6 11 0; crash 7 5 0 13",
	"recovery of a replaced server":                "1 memory bytes 0; replace 0 0 0 0",
	"copy replays the original's addresses":        "1 memory bytes 17; recover 0 0 9 0; replace 2 1 2 26",
	"new disk after the members changed":           "4 memory files 28; join 0 2 1 0; wipe 1 7 8 0",
	"survivor of a rollback":                       "2 commit-index bytes 23; join 0 3 1 0; roll-back 1 7 0 0",
	"Join after a demotion":                        "3 memory files 0; demote 1 4 0 0; demote 0 4 0 0",
	"demotion of the only voter":                   "1 no-commit-index files 23; add 3 7 6 0",
	"removal soon after an outage":                 "2 memory files 24; crash 0 6 15 0; remove 6 6 9 0",
	"late replies after requests are dropped":      "2 commit-index bytes 0; break-links 1 2 0 0; break-links 0 5 0 0",
	"leader moves twice while a follower is down":  "4 commit-index durable 8; move 0 0 0 4; crash 2 0 0 1; remove 0 7 1 0; move 0 0 1 45",
	"removed server bootstraps with a learner":     "5 commit-index bytes 25; crash 1 0 0 0; repair 0 0 0 1; demote 0 0 0 1; wipe 1 0 0 0; wipe 3 7 0 1; snapshot 0 0 0 1; join 0 0 9 0; demote 5 0 0 0; snapshot 0 0 0 0; restart-all 0 0 0 1; demote 7 0 2 0; remove 6 6 4 0; wipe 4 4 9 0",
	"late replies after a restart":                 "2 commit-index bytes 0; crash 0 1 0 1; break-links 0 2 0 0; break-links 0 5 0 0",
	"late replies after a storm":                   "3 commit-index bytes 34; wrong-disk 0 0 0 0; start 0 0 0 0; storm 1 2 0 150; break-links 1 1 15 0",
	"replaced disk beside an empty one":            "2 commit-index bytes 0; wipe 0 0 0 0; wipe 0 0 0 1; wrong-disk 0 0 0 0",
	"only initial member bootstraps again":         "1 commit-index files 3; join 0 0 0 0; wipe 0 0 0 0",
	"only voter bootstraps again beside a learner": "3 memory files 10; roll-back 0 7 1 0; remove 1 6 6 0; demote 2 5 7 3; demote 3 1 3 0; crash 3 0 4 0; wipe 7 7 3 0; wipe 1 1 9 0; wipe 2 0 8 0",
	"durable FSM without its snapshot file":        "3 disk durable 50; replace 2 7 15 0; wipe 3 7 15 0; isolate 1 1 8 0; wipe 3 2 12 10; wipe 0 2 14 0; isolate 2 6 5 30; remove 0 5 6 0; delete-files 0 4 11 0; delete-files 2 0 12 45",
	"missing snapshot file on a real disk":         "4 disk durable 27; delete-files 0 3 0 0",
	"snapshot of an empty server":                  "5 commit-index files 15; remove 1 0 0 0; move 0 0 9 0; wipe 4 7 0 0; snapshot 0 0 0 1",
	"snapshot of an empty server after a storm":    "4 memory files 27; isolate 0 1 10 0; join 3 7 10 0; wipe 3 7 9 0; crash 0 3 10 3; storm 4 4 7 22; snapshot 2 5 2 10",
	"restore at the address that Join asks":        "1 commit-index bytes 0; join-through 0 0 0 4; restore 0 3 0 0",
	"Join is redirected to a restored leader":      "2 commit-index bytes 0; join 0 0 0 1; join-through 0 0 0 4; restore 0 3 0 0",
	"Join before a restored server leads":          "3 commit-index durable 4; move 2 2 2 0; snapshot 2 4 13 0; restore 1 2 13 150; join-through 3 5 13 1",
	"voter calls Join as a learner":                "5 no-commit-index durable 16; move 0 4 10 4; snapshot 7 2 0 0; join-through 7 7 2 0",
	"later member has the other history":           "2 memory bytes 55; wipe 2 0 7 0; image 2 2 8 10; replace 3 2 0 0; add 3 4 2 13; snapshot 3 1 1 10; wrong-disk 0 0 5 0; roll-back 6 3 9 2; restart-all 1 0 0 0",
	"Bootstrap lists differ in a role":             "2 commit-index files 59; demote 3 2 1 17; roll-back 0 1 1 0; wipe 0 7 9 10; wipe 5 0 9 0",
	"Bootstrap lists differ after a move":          "2 commit-index bytes 8; move 2 2 8 0; demote 3 2 1 17; roll-back 0 1 1 0; wipe 0 7 9 10; wipe 5 0 9 0",
	"voters need a snapshot from a moved leader":   "5 commit-index durable 8; break-disk 0 4 14 6; isolate 4 2 1 0; forward 6 4 8 0; crash 0 3 8 0; move 0 7 10 10; demote 6 1 8 0; remove 4 1 10 0; roll-back 6 1 12 0",
	"leader moves during a transfer":               "4 commit-index durable 62; write 2 0 6 8; join 3 1 7 0; forward 3 0 1 10; join 7 7 15 1; wipe 0 1 4 10; move 2 0 4 0",
	"removed server is rolled back":                "2 commit-index bytes 61; image 7 4 6 0; snapshot 2 2 1 45; wipe 7 1 6 0; remove 4 7 11 0; forward 1 6 0 17; isolate 2 7 13 0; roll-back 6 6 8 0; remove 4 1 12 0; wipe 0 3 11 0; remove 4 0 5 0; isolate 7 1 13 0; repair 6 6 9 0; join 1 4 2 0; snapshot 0 3 10 3",
	"copy adds a server after its Join failed":     "2 memory bytes 0; join-through 0 0 9 6; recover 0 1 0 0; add 3 0 0 0",
	"two texts of one fault alternate":             "5 commit-index bytes 21; lose 0 0 0 1; restart-all 0 0 0 0; move 2 0 9 0; break-links 1 1 0 0; snapshot 0 0 0 0; join 0 0 0 1; restart-all 0 0 0 0",
	"rolled-back majority repeats a term":          repeatedTerm,
	"copy adds a server during its Join":           "2 memory bytes 0; join-through 0 0 9 6; recover 0 1 0 600; add 3 0 0 0",
}

// TestReplay runs the plan of the flag -plan, or else the regressions.
func TestReplay(t *testing.T) { model.Raft().Replay(t, regressions) }

const repeatedTerm = "5 commit-index durable 0; remove 0 0 0 0; restart-all 0 0 0 1; roll-back 0 5 9 2"

// The manual states this limit. If the plan stops reaching it, the exception may be obsolete.
func TestRolledBackMajorityThatRepeatsATermErasesAWrite(t *testing.T) {
	if outcome := model.Raft().Run(t, repeatedTerm); outcome.Counted("exception: "+model.RepeatedTerm) == 0 {
		t.Errorf("no write was erased:\n%s", strings.Join(outcome.Transcript(), "\n"))
	}
}
