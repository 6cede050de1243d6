package search

import (
	"errors"
	"slices"
	"strings"

	"pontoon.dev/go-shim/raft"
)

// CanServe reports whether a result of Health has only warnings.
func CanServe(health error) bool {
	if joined, ok := health.(interface{ Unwrap() []error }); ok && strings.Contains(health.Error(), "\n") {
		return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !CanServe(err) })
	}
	return health == nil || errors.Is(health, raft.ErrForeignCluster) || errors.Is(health, raft.ErrSnapshotFailed)
}
