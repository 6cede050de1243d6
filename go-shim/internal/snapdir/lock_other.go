//go:build !linux && !darwin

package snapdir

import "os"

// lock cannot tell here whether somebody else has the folder.
func lock(*os.File) bool { return true }

func unlock(*os.File) {}
