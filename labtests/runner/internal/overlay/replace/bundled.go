package replace

import (
	"bytes"
	"go/format"
	"os"
	"path/filepath"
	"regexp"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

const bundledPreface = `// This file is the drop-in: it puts Pontoon behind the lab's interface. Run make build in the
// repository's root, and then go test here. labrun generates the same code for other checkouts.
//
// To write your own Raft, start from the skeleton: cp raft.go.skeleton raft.go
// Do that first in a copy of these labs, where go does not find Pontoon.

`

var (
	prefixedName  = regexp.MustCompile(`\b` + rewrite.Prefix + `(\w)`)
	copiesOption  = regexp.MustCompile(`\t+PersisterCopies: +true,\n`)
	prefixedAlias = regexp.MustCompile(`(?m)^\t(io|lab|labgob|labrpc|raftapi) "`)
)

// bundledAdapter returns the form that a generated adapter has in the bundled labs. It lacks the prefix
// that keeps the adapter's imports apart from a student's names, and PersisterCopies, because users
// replace the persister there.
func bundledAdapter(adapter string) ([]byte, error) {
	adapter = copiesOption.ReplaceAllString(adapter, "")
	adapter = bundledPreface + prefixedName.ReplaceAllString(adapter, "$1")
	return format.Source([]byte(prefixedAlias.ReplaceAllString(adapter, "\t\"")))
}

// IgnoresRaftFile reports whether the raft.go on disk differs from the adapter that replaces it in raft.
func IgnoresRaftFile(raft *rewrite.Files) bool {
	onDisk, err := os.ReadFile(filepath.Join(raft.Dir, "raft.go"))
	if err != nil {
		return false
	}
	adapter, err := bundledAdapter(raft.Texts["raft.go"])
	return err != nil || !bytes.Equal(onDisk, adapter)
}
