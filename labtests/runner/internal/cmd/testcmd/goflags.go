package testcmd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
)

// userFlags are the words of the user's GOFLAGS that apply to labrun's plain go test.
type userFlags []string

// reservedFlags are left out of userFlags.
var reservedFlags = []string{
	"mod", "modfile", "overlay", // labrun has its own workspace, and writes nothing to the checkout
	"run", "skip", "list", "c", "n", "exec", // the tests that labrun has selected must run
	"json", "trimpath", // labrun reads the output, and the paths in its stacks
}

// flagWord matches a word of GOFLAGS. As in go, only a whole word can be quoted.
var flagWord = regexp.MustCompile(`'([^']*)'|"([^"]*)"|(\S+)`)

// readUserFlags asks go, because go env -w can set GOFLAGS too.
func readUserFlags(ctx context.Context, goPath string) (userFlags, error) {
	cmd := gotool.Command(ctx, "/", gotool.Environ("GOTOOLCHAIN=local", "GOWORK=off"), goPath, "env", "-json=false", "GOFLAGS")
	var out, words strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &words
	if err := gotool.Run(ctx, cmd); err != nil {
		return nil, fmt.Errorf("go env GOFLAGS failed (%w): %s", err, strings.TrimSpace(words.String()))
	}
	return parseUserFlags(out.String()), nil
}

func parseUserFlags(setting string) (flags userFlags) {
	for _, match := range flagWord.FindAllStringSubmatch(setting, -1) {
		word := strings.Join(match[1:], "")
		if name, _ := splitFlag(word); !slices.Contains(reservedFlags, name) {
			flags = append(flags, word)
		}
	}
	return flags
}

// splitFlag returns the same name for -timeout, --timeout and -test.timeout.
func splitFlag(word string) (name, value string) {
	name, value, _ = strings.Cut(word, "=")
	return strings.TrimPrefix(strings.TrimLeft(name, "-"), "test."), value
}

// lookup returns the last value of a flag, which is the one that counts.
func (f userFlags) lookup(flag string) (value string, ok bool) {
	for _, word := range slices.Backward(f) {
		if name, value := splitFlag(word); name == flag {
			return value, true
		}
	}
	return "", false
}

// mergeInto adds the user's build tags and linker flags to labrun's, which would otherwise override them.
func (f userFlags) mergeInto(args []string) []string {
	merged := slices.Clone(args)
	for i, arg := range args {
		name, own := splitFlag(arg)
		switch users, _ := f.lookup(name); {
		case name == "tags" && users != "":
			merged[i] = "-tags=" + strings.Join(append(strings.Fields(users), own), ",")
		case name == "ldflags" && strings.HasPrefix(users, "-"): // and not with a pattern of packages
			merged[i] = "-ldflags=" + users + " " + own
		}
	}
	return merged
}

// setting returns GOFLAGS for the environment. Stamping stays off, because git rejects another user's checkout.
func (f userFlags) setting() (string, error) {
	flags, err := gotool.JoinFlags(append(slices.Clone(f), "-buildvcs=false")...)
	return "GOFLAGS=" + flags, err
}
