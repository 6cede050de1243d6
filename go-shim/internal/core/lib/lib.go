//go:build cgo && !pontoon_external && !pontoon_none && ((linux && !android) || (darwin && !ios)) && (amd64 || arm64)

// Package lib links programs with the Raft core, libpontoon_GOOS_GOARCH.a.
//
// The libraries of all platforms share this directory, because go mod vendor
// copies no subdirectories. A release contains them, and make build adds the
// host's to a checkout. A module from an untagged commit has none: the C compiler
// then finds the library through -I in CGO_CPPFLAGS and -L in CGO_LDFLAGS.
//
// The go command expands -L. to this directory. Unlike ${SRCDIR}, that also works
// in a path with parentheses or quotes.
package lib

/*
#cgo LDFLAGS: -L.
#cgo linux,amd64 LDFLAGS: -lpontoon_linux_amd64
#cgo linux,arm64 LDFLAGS: -lpontoon_linux_arm64
#cgo darwin,amd64 LDFLAGS: -lpontoon_darwin_amd64
#cgo darwin,arm64 LDFLAGS: -lpontoon_darwin_arm64
#cgo linux LDFLAGS: -lm -ldl -lpthread

#if defined(__linux__) && defined(__x86_64__) && __has_include("libpontoon_linux_amd64.a")
#elif defined(__linux__) && defined(__aarch64__) && __has_include("libpontoon_linux_arm64.a")
#elif defined(__APPLE__) && defined(__x86_64__) && __has_include("libpontoon_darwin_amd64.a")
#elif defined(__APPLE__) && defined(__aarch64__) && __has_include("libpontoon_darwin_arm64.a")
#elif __has_include("../../../../../modules.txt")
#error "Pontoon's library for this platform is missing from the vendor directory. A .gitignore with *.a drops it: add the line !libpontoon_*.a after that one, run go mod vendor, and commit the library. If go mod vendor does not bring it back, this version has none for this platform: see docs/install.md."
#else
#error "Pontoon's library for this platform is missing. In a Pontoon checkout, run make build. For a module from git, use a release tag that has this platform, or run pontoon-lib. In a committed copy, check whether a .gitignore with *.a has dropped it. See docs/install.md."
#endif

#include "libc.h"
*/
import "C"
