package labtree_test

import (
	"fmt"
	"testing"
)

func TestArgumentsRepeatTheHarnessesCall(t *testing.T) {
	const usual = `{Role: "peers"}, {Role: "me"}, {Role: "applyCh"}, `
	for _, c := range []struct{ parameters, arguments, want string }{
		{"", "", "[] " + usual + "[]"},
		{", limit int", ", 3*size", "[] " + usual + `{Role: "_", New: func(i int) interface{} { return 3 * size }}, []`},
		{", name string", `, fmt.Sprint(i)`, `[fmt "fmt"] ` + usual + `{Role: "_", New: func(i int) interface{} { return fmt.Sprint(i) }}, []`},
		{", n int", ", local", "[] " + usual + `{Role: "_"}, [Make gets a zero value in place of local, which only the harness can compute]`},
		{", options ...int", ", 1, local, stats[i], statsOf(i)", "[] " + usual + `{Role: "_", New: func(i int) interface{} { return 1 }}, []`},
		{", options ...int", "", "[] " + usual + "[]"},
		{", disk Disk", ", disks[i]", "[] " + usual + `{Role: "persister", New: func(int) interface{} { return newDisk() }}, []`},
	} {
		dir := t.TempDir()
		const head = "package raft\nimport (\"fmt\"; \"lab/labrpc\"; \"testing\")\n"
		writeFiles(t, dir, map[string]string{
			"labrpc/net.go": "package labrpc",
			"raft/mine.go":  head + "type Raft struct{}; func Make(peers []*labrpc.ClientEnd, me int, out chan Applied" + c.parameters + ") *Raft",
			"raft/lab_test.go": head + "const size = 2; type Disk interface { ReadRaftState() []byte; Save(state []byte) }; func newDisk() Disk\n" +
				"func TestInitialElection2A(t *testing.T) { labrpc.MakeNetwork(); i, local := 0, 0; Make(nil, i, nil" + c.arguments + ") }",
		})
		tree := mustFind(t, dir)
		imports, elements := tree.ArgumentsSource()
		if got := fmt.Sprintf("%v %s%v", imports, elements, tree.UnknownArguments()); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", c.parameters, got, c.want)
		}
	}
}
