//go:build cgo || pontoon_none

package core

import (
	"cmp"
	"fmt"
	"sync/atomic"
)

// moduleVersion is the version of this source tree. It equals the version in Cargo.toml.
const moduleVersion = "0.2.0"

var isVersionChecked atomic.Bool

// TakeVersionWarning returns a warning if the linked library is of another release than this module.
// Such a pair works, but one half lacks the other's fixes. It also warns if the linker has left out some of
// this release's functions. Only the first call in a process returns the warning.
func TakeVersionWarning() string {
	if isVersionChecked.Swap(true) {
		return ""
	}
	isComplete := HasLogCache() && CanRetireFiles() && HasExpediteCommit()
	return cmp.Or(versionWarning(moduleVersion, Release()), linkWarning(isComplete))
}

func linkWarning(isComplete bool) string {
	if isComplete {
		return ""
	}
	return "the linker has left out optional functions of Pontoon's library, so the whole log may stay in memory. " +
		"Link the static library that make build or pontoon-lib produces"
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
