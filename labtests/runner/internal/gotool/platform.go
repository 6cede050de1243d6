//go:build !unix

package gotool

// The compiler prints this string in its error message.
const _ uint8 = "labrun does not support this platform: it runs on Linux and macOS; on Windows, use WSL"
