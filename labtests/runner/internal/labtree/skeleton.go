package labtree

import (
	"bytes"
	"os"
	"path/filepath"
)

// SkeletonName is the file beside the bundled labs' raft.go from which a student starts.
const SkeletonName = "raft.go.skeleton"

// Skeleton returns the path of the student's skeleton if raft.go in dir is still the bundled labs'
// adapter for Pontoon, and otherwise "". The adapter never counts as a checkout's own Raft: the skeleton does.
func Skeleton(dir string) string {
	skeleton := filepath.Join(dir, SkeletonName)
	if !isFile(skeleton) {
		return ""
	}
	text, err := os.ReadFile(filepath.Join(dir, "raft.go"))
	if err != nil || !bytes.Contains(text, []byte(`"pontoon.dev/go-shim/lab"`)) {
		return ""
	}
	return skeleton
}
