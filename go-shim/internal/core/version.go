//go:build cgo || pontoon_none

package core

import (
	"cmp"
	"fmt"
	"sync/atomic"
)

// moduleVersion is the version of this source tree. It equals the version in Cargo.toml.
const moduleVersion = "0.1.9"

var isVersionChecked atomic.Bool

// TakeVersionWarning returns a warning if the linked library is of another release than this module.
// Such a pair works, but one half lacks the other's fixes. Only the first call in a process returns it.
func TakeVersionWarning() string {
	if isVersionChecked.Swap(true) {
		return ""
	}
	return versionWarning(moduleVersion, Release())
}

// versionWarning compares two releases. A library before 0.1.5 does not report its release.
func versionWarning(module, library string) string {
	if library == module {
		return ""
	}
	return fmt.Sprintf("Pontoon's Go module is version %s, but the linked library is version %s. "+
		"Remove the old library from CGO_CPPFLAGS and CGO_LDFLAGS. Unless the module is a release, "+
		"run pontoon-lib again, or make build in a checkout. Then rebuild this program with go build -a",
		module, cmp.Or(library, "0.1.4 or earlier"))
}
