package main

import (
	"path/filepath"
	"testing"
)

func TestKeptSkeletonIsTestedOnlyOnRequest(t *testing.T) {
	w := newWorkspace(t)
	keep := []string{"test", "-keep", "kvraft", "-failfast", "-lab", filepath.Join(root(t), "labtests", "src", "raft")}
	w.expect(1, `^labrun: .* is still the course's skeleton, so no test was run.*\n$`, keep...)
	builds(t)
	w.expect(1, `--- FAIL: TestBasic3A`, append(keep, "-run", "TestBasic3A")...)
}
