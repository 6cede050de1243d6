//go:build !cgo && !pontoon_none && (pontoon_external || (((linux && !android) || (darwin && !ios)) && (amd64 || arm64)))

package core

// The compiler prints this string in its error message.
const _ uint8 = "Pontoon's Raft core is a C library: install a C compiler such as gcc and build with CGO_ENABLED=1; for another GOOS or GOARCH, also set CC to a cross compiler (docs/install.md)"
