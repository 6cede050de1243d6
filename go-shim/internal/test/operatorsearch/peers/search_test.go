package peers

import (
	"testing"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/model"
)

func TestSearchFindsNoViolation(t *testing.T) { model.Peers().Search(t, 15) }

func TestUnguardedSearchIsSafe(t *testing.T) { model.Peers().Unguarded().Search(t, 5) }

// regressions are shrunk plans that once violated a property.
var regressions = map[string]string{
	"clone of an only member":                           "1 init bound formatted files 1; clone 0 1 0 0",
	"clone that binds its name":                         "3 init bound formatted files 0; clone 1 1 0 0",
	"clone that binds its name, and campaigns":          "2 init bound formatted files 0; clone 0 1 0 0",
	"join before the recovered server is observed":      "3 init wildcard formatted files 2; recover 1 5 9 3000",
	"empty server that does not reach the leader":       "3 init bound formatted files 0; break-links 0 1 0 1; wipe 1 0 0 0; write 0 0 0 0",
	"leader asks itself for a place during its removal": "2 init wildcard formatted files 56; add 0 6 1 0; repair 4 6 3 0; restart-all 3 7 8 0; init 1 2 1 0; misplace 4 7 11 0; break-disk 4 2 0 33; remove 0 5 12 0; add 3 6 11 0; delete-files 6 5 14 0",
	"leader that cannot finish a join":                  "4 init bound formatted files 5; break-disk 1 5 10 0; wipe 7 6 8 0; add 6 1 4 0; add 3 5 5 0",
	"join on a disk that hangs":                         "3 init bound formatted files 0; break-links 7 7 12 0; wipe 7 4 9 27; break-disk 7 2 12 0",
	"init on a disk that hangs":                         "3 no-init bound formatted files 1; break-disk 0 2 0 1; init 0 0 0 0",
	"recovery on an unlisted host":                      "3 init bound formatted files 0; recover-unlisted 0 4 0 0; init 1 0 0 0",
	"restore on an unlisted host":                       "3 init bound formatted files 0; recover-unlisted 0 4 3 0; init 1 0 0 0",
	"another spelling, and its correction":              "3 init bound formatted files 0; respell 1 0 0 0; respell 1 0 0 0",
	"removal by another spelling":                       "3 init bound formatted files 0; remove 1 4 0 0",
	"another spelling during a join":                    "3 init bound formatted files 0; wipe 1 0 0 14; respell 1 0 0 0",
	"old disk returns beside another spelling":          "3 init bound formatted files 0; respell 1 0 0 60; old-disk 0 0 0 0",
	"reboots without volumes":                           "3 init bound formatted files 0; no-volume 1 0 0 0; no-volume 2 0 0 0; old-disk 0 0 0 0; old-disk 0 0 0 0",
	"recovery of a stale server":                        "3 init bound formatted files 0; kill 2 0 0 0; write 0 0 0 0; recover 2 0 6 0; recover 2 0 6 0",
	"recovery on every server":                          "3 init bound formatted files 0; recover-each 0 0 0 0",
	"recovery beside a serving majority":                "3 init bound formatted files 0; recover 1 0 6 0",
	"snapshot file that the server has removed":         "1 init bound formatted durable 0; short-disk 0 0 0 0",
}

// TestReplay runs the plan of the flag -plan, or else the regressions.
func TestReplay(t *testing.T) { model.Peers().Replay(t, regressions) }
