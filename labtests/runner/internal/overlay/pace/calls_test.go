package pace

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pontoon.dev/labrun/internal/overlay/rewrite"
)

func TestAllResultsOfPutAreMarkedOrNone(t *testing.T) {
	for last, want := range map[string]int{"return rpc.OK": 2, "return": 0, "return(rpc.OK)": 0, "rpc := err; return rpc": 0} {
		f := &rewrite.Files{Dir: t.TempDir(), Name: "kvraft", Kept: []string{"client.go"}}
		text := "package kvraft\nimport \"6.5840/kvsrv1/rpc\"\ntype Clerk struct{}\n" +
			"func (*Clerk) Put(stale bool) (err rpc.Err) {\nif stale { return rpc.ErrVersion }\n" + last + "\n}\n"
		if err := os.WriteFile(filepath.Join(f.Dir, "client.go"), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		parse(f).markCalls("client.go", true)
		if edited, err := f.Edited(); err != nil || strings.Count(edited["client.go"], "PutResult") != want {
			t.Errorf("want %d marks: %v\n%s", want, err, edited["client.go"])
		}
	}
}
