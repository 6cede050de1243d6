package rustlib

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"pontoon.dev/labrun/internal/gotool"
)

// Link returns the flags and the environment settings with which go links the library.
//
// The tag makes the shim name no library itself. The hash is there because go's caches look at flags and Go files, but
// not into a library: without it a changed one is not linked.
func (l Library) Link() (flags, env []string, err error) {
	arguments, err := l.linkerArguments()
	if err != nil {
		return nil, nil, err
	}
	ldflags := "-ldflags=-X pontoon.dev/go-shim/internal/core.LibHash=" + l.Hash
	env = []string{"CGO_ENABLED=1"}
	// CGO_LDFLAGS needs one level of quotes less. It is the second choice, because go repeats it for each cgo package,
	// and Apple's linker warns about duplicate libraries.
	if nested, err := gotool.JoinFlags("-extldflags", arguments); err == nil {
		ldflags += " " + nested
	} else {
		env = append(env, strings.TrimSpace("CGO_LDFLAGS="+arguments+" "+os.Getenv("CGO_LDFLAGS")))
	}
	return []string{"-tags=pontoon_external", ldflags}, env, nil
}

// loaderSyntax matches what the dynamic loader interprets in an rpath, which has no escape.
var loaderSyntax = regexp.MustCompile(`:|\$(\{(ORIGIN|LIB|PLATFORM)\}|(ORIGIN|LIB|PLATFORM)\b)`)

func (l Library) linkerArguments() (string, error) {
	dir, isStatic := filepath.Dir(l.Path), strings.HasSuffix(l.Path, ".a")
	switch {
	case isStatic && runtime.GOOS == "darwin":
		return gotool.JoinFlags(l.Path) // libSystem has the rest
	case isStatic:
		return gotool.JoinFlags(l.Path, "-lm", "-ldl", "-lpthread")
	case runtime.GOOS == "linux" && loaderSyntax.MatchString(dir):
		return "", fmt.Errorf("the system cannot load a shared library from %s, because that path has %q: use -lib static, or LIB=static with make",
			dir, loaderSyntax.FindString(dir))
	}
	return gotool.JoinFlags(l.Path, "-Xlinker", "-rpath", "-Xlinker", dir) // -Wl would split the path at commas
}
