package compare

import (
	"slices"
	"testing"

	"pontoon.dev/labrun/internal/plugin"
)

func TestDefaultComparisonDoesNotWaitForTiKV(t *testing.T) {
	for _, project := range []string{"", "/home/me/my-raft"} {
		if impls := presetFor(project).Impls; slices.Contains(impls, plugin.TiKV) || !slices.Contains(impls, "pontoon") {
			t.Errorf("in project %q, the default is %v", project, impls)
		}
	}
}
