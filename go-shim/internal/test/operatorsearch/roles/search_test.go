package roles

import (
	"flag"
	"strings"
	"testing"

	"pontoon.dev/go-shim/internal/test/operatorsearch/internal/model"
)

func TestRaftSearchFindsNoViolation(t *testing.T) { model.RaftWithRoles().Search(t, 30) }

func TestPeersSearchFindsNoViolation(t *testing.T) { model.PeersWithRoles().Search(t, 8) }

var scenarios = map[string]string{
	"removal of the only voter":         "2 init wildcard formatted files 0 avoid=1111 replicas=11010; remove 6 0 15 0",
	"restore, and loss of the replicas": "4 init bound formatted files 0 avoid=10 replicas=1100; recover 0 4 3 0; kill 2 0 0 0; kill 3 0 0 0",
}

// TestReplay runs the plan of the flag -plan, or else the scenarios.
func TestReplay(t *testing.T) {
	mode := model.PeersWithRoles()
	if plan := flag.Lookup("plan").Value.String(); plan != "" && !strings.Contains(plan, "replicas=") {
		mode = model.RaftWithRoles()
	}
	mode.Replay(t, scenarios)
}
