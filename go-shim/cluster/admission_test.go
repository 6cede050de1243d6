package cluster

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"pontoon.dev/go-shim/internal/truthtable"
)

// The incumbent's address is the applicant's, an alias of it, or another one.
func TestAdmissionTable(t *testing.T) {
	roles := map[string]role{"new": notMember, "joining": joiningLearner, "demoted": demotedLearner, "voter": voter}
	names := map[changeKind]string{recordLearner: "learner", recordVoter: "voter", displace: "displace", promote: "promote"}
	truthtable.Check(t, `
		applicant            recorded  incumbent      address     result
		new,joining,demoted  no        *              other       learner,promote
		new,joining,demoted  yes       *              other       promote
		new,joining          no        *              same,alias  learner,displace,promote
		new,joining          yes       *              same,alias  displace,promote
		demoted              no        *              same        learner,displace,promote
		demoted              yes       *              same        displace,promote
		demoted              no        joining        alias       learner,displace,promote
		demoted              yes       joining        alias       displace,promote
		demoted              no        demoted,voter  alias       learner,promote
		demoted              yes       demoted,voter  alias       promote
		voter                no        *              other       voter
		voter                yes       *              other       none
		voter                no        *              same        voter,displace
		voter                yes       *              same        displace
		voter                no        joining        alias       voter,displace
		voter                yes       joining        alias       displace
		voter                no        demoted,voter  alias       voter
		voter                yes       demoted,voter  alias       none
	`, func(in truthtable.Inputs) string {
		other := incumbent{7, roles[in["incumbent"]], in["address"] == "same", in["address"] == "alias"}
		var steps []string
		for _, change := range decideChanges(applicant{roles[in["applicant"]], in.Is("recorded"), false}, []incumbent{other}) {
			steps = append(steps, names[change.kind])
		}
		return cmp.Or(strings.Join(steps, ","), "none")
	})
}

func TestApplicantThatDeclinesItsVoteIsNeverPromoted(t *testing.T) {
	for role, want := range map[role][]memberChange{
		notMember:      {{kind: recordLearner}, {displace, 7}, {kind: demote}},
		joiningLearner: {{displace, 7}, {kind: demote}},
		demotedLearner: {{displace, 7}},
		voter:          {{displace, 7}},
	} {
		got := decideChanges(applicant{role, role != notMember, true}, []incumbent{{id: 7, role: voter, hasSameAddress: true}})
		if !slices.Equal(got, want) {
			t.Errorf("role %d: got %v, want %v", role, got, want)
		}
	}
}
