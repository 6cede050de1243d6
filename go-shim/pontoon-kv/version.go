package main

import (
	"fmt"
	"runtime/debug"
)

// sourceVersion is the version of this source tree. It equals the version in Cargo.toml.
const sourceVersion = "0.5.0"

// release is the version that make dist sets through the linker.
var release string

// version returns the program's version, followed by "+" and the commit if that is known.
func version() string {
	if release != "" {
		return release
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				return fmt.Sprintf("%s+%.7s", sourceVersion, setting.Value)
			}
		}
	}
	return sourceVersion
}
