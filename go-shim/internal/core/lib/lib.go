//go:build cgo && !pontoon_external && !pontoon_none && ((linux && !android) || (darwin && !ios)) && (amd64 || arm64)

// Package lib links programs with the Raft core, libpontoon_GOOS_GOARCH.a.
//
// The libraries of all platforms share this directory, because go mod vendor
// copies no subdirectories. A release contains them, and make build adds the
// host's to a checkout. A module fetched from git has none: the C compiler then
// finds the library through -I in CGO_CPPFLAGS and -L in CGO_LDFLAGS.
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
#else
#error "Pontoon's library for this platform is missing. In a Pontoon checkout, run make build. For a module fetched from git or a release without this platform, see docs/install.md."
#endif
*/
import "C"
