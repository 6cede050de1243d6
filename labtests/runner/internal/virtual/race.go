package virtual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// raceContext matches the two places where Go's runtime chooses a timer's race context.
var raceContext = regexp.MustCompile(`if bubble == nil( \{\s+(?:tsLocal = &|gp\.racectx = )gp\.m\.p\.ptr\(\)\.timers)`)

// RacePatch returns the files that an overlay replaces in the Go installation at goRoot,
// by their paths, so that the race detector does not crash in virtual time.
//
// Go 1.26 runs all timers of a bubble in one context of the race detector, and runs a
// timer that is already due on the thread that sets or reads it. Two threads can then
// use that context at once, which corrupts it. With the patch such a timer runs in the
// context of its processor, as it does in real time.
//
// The result is empty for a Go whose runtime is written otherwise, and for a toolchain in
// the module cache, where go allows no overlay.
func RacePatch(goRoot string) map[string]string {
	path := filepath.Join(goRoot, "src", "runtime", "time.go")
	text, err := os.ReadFile(path)
	if err != nil || len(raceContext.FindAll(text, -1)) != 2 || strings.HasPrefix(filepath.Base(goRoot), "toolchain@") {
		return nil
	}
	return map[string]string{path: raceContext.ReplaceAllString(string(text), "if bubble == nil || gp.m.curg != bubble.root$1")}
}
