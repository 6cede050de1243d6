//go:build !pontoon_external && !pontoon_none && !(((linux && !android) || (darwin && !ios)) && (amd64 || arm64))

package core

// The compiler prints this string in its error message.
const _ uint8 = "Pontoon does not support this platform: it runs on Linux and macOS, on amd64 and arm64; on Windows, use WSL"
