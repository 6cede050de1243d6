package testcmd

import (
	"slices"
	"testing"
)

func TestUserFlagsLackThoseThatLabrunNeeds(t *testing.T) {
	flags := parseUserFlags(`-mod=vendor -vet=off -exec=true --json -test.run=X '-gcflags=-N -l' -test.timeout=1m -timeout=2m` + "\n")
	const want = "GOFLAGS=-vet=off '-gcflags=-N -l' -test.timeout=1m -timeout=2m -buildvcs=false"
	if got, err := flags.setting(); got != want || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	if got, _ := flags.lookup("timeout"); got != "2m" {
		t.Errorf("the timeout is %q", got)
	}
}

func TestUsersTagsAndLinkerFlagsJoinLabruns(t *testing.T) {
	own := []string{"-overlay=x", "-tags=own", "-ldflags=-X a=b"}
	for setting, want := range map[string][]string{
		"-race":                   own,
		"-tags=a,b -ldflags=-s":   {"-overlay=x", "-tags=a,b,own", "-ldflags=-s -X a=b"},
		`"-tags=a b" -ldflags=a=`: {"-overlay=x", "-tags=a,b,own", "-ldflags=-X a=b"},
	} {
		if got := parseUserFlags(setting).mergeInto(own); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", setting, got, want)
		}
	}
}
