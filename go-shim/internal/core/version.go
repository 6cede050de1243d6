//go:build cgo || pontoon_none

package core

import (
	"fmt"
	"sync/atomic"
)

// moduleVersion is the version of this source tree. It equals the version in Cargo.toml.
const moduleVersion = "0.5.0"

var isVersionChecked atomic.Bool

// TakeVersionWarning returns a warning if the linked library is of another release than this module.
// Such a pair can link and run, but one half lacks the other's fixes. Only the first call in a process
// returns the warning.
func TakeVersionWarning() string { return takeVersionWarning(moduleVersion, &isVersionChecked) }

func takeVersionWarning(module string, isChecked *atomic.Bool) string {
	library := Release()
	if isChecked.Swap(true) || library == module {
		return ""
	}
	return fmt.Sprintf("Pontoon's Go module is version %s, but the linked library is version %s. "+
		"Remove the old library from CGO_CPPFLAGS and CGO_LDFLAGS. Unless the module is a release, "+
		"run pontoon-lib again, or make build in a checkout. Then rebuild this program with go build -a",
		module, library)
}
