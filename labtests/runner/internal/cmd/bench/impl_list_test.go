package bench

import (
	"os"
	"slices"
	"testing"
)

func TestImplListKeepsTheCommasOfAPath(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"labs", "labs, old/a,b", "ends "} {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	for list, want := range map[string][]string{
		"pontoon, etcd,,":                  {"pontoon", "etcd"},
		"pontoon, labs, old/a,b,labs,etcd": {"pontoon", "labs, old/a,b", "labs", "etcd"},
		"ends ,missing,path":               {"ends ", "missing", "path"},
	} {
		if got := splitImpls(list); !slices.Equal(got, want) {
			t.Errorf("%q: got %q", list, got)
		}
	}
}
