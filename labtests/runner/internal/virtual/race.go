package virtual

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// raceContext matches the two places where Go's runtime chooses a timer's race context.
var raceContext = regexp.MustCompile(`if bubble == nil( \{\s+(?:tsLocal = &|gp\.racectx = )gp\.m\.p\.ptr\(\)\.timers)`)

// errModuleCache means that the Go in use needs the race patch and cannot get it.
var errModuleCache = errors.New("the race detector of this Go can crash in virtual time, and go does not let labrun patch a toolchain in the module cache")

// RacePatch returns the files that an overlay replaces in the Go installation at goRoot,
// by their paths, so that the race detector does not crash in virtual time.
//
// Go 1.25 and 1.26 run all timers of a bubble in one context of the race detector, and run a
// timer that is already due on the thread that sets or reads it. Two threads can then
// use that context concurrently, which corrupts it. With the patch such a timer runs in the
// context of its processor, as it does in real time. Go 1.27 does that itself, and gets
// no patch. Any other runtime is an error.
func RacePatch(goRoot string) (map[string]string, error) {
	path := filepath.Join(goRoot, "src", "runtime", "time.go")
	text, err := os.ReadFile(path)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read Go's runtime to patch it for the race detector: %w", err)
	case bytes.Count(text, []byte("gp.racectx = gp.m.p.ptr().timers.raceCtx")) == 1 && !bytes.Contains(text, []byte("bubble.timers.raceCtx")):
		return nil, nil
	case len(raceContext.FindAll(text, -1)) != 2:
		return nil, fmt.Errorf("labrun's patch for the race detector does not match %s", path)
	case strings.HasPrefix(filepath.Base(goRoot), "toolchain@"):
		return nil, errModuleCache
	}
	return map[string]string{path: raceContext.ReplaceAllString(string(text), "if bubble == nil || gp.m.curg != bubble.root$1")}, nil
}
