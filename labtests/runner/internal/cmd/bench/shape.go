package bench

import (
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// adaptNames rewrites the package clause and the imports of a file of the probe or of the textbook Raft for a tree.
func adaptNames(text string, tree *labtree.Tree) string {
	prefix := `"`
	if tree.Import != "" {
		prefix += tree.Import + "/"
	}
	return strings.NewReplacer(
		"package raft\n", "package "+tree.RaftPackage()+"\n",
		"labrpc "+fileImports+`labrpc"`, "labrpc "+prefix+tree.Directory("labrpc")+`"`,
		fileImports+`labrpc"`, "labrpc "+prefix+tree.Directory("labrpc")+`"`,
		fileImports+`tester1"`, prefix+tree.Directory("tester1")+`"`,
		fileImports, prefix,
	).Replace(text)
}

const shapeFormat = `package %s

import (
	%s
)

type probeApplyMsg = %s

func probeRead(m probeApplyMsg) probeMsg {
	return probeMsg{CommandValid: %s, Command: m.Command, CommandIndex: int(m.%s)}
}

var probeArguments = []probeArgument{%s}

const probeCondInstall = %v
`

// probeShape returns the file that tells the probe how the tree's harness starts a Raft and reads its messages.
func probeShape(tree *labtree.Tree) string {
	imports, arguments := tree.ArgumentsSource()
	valid, index := "true", "CommandIndex"
	if tree.OldMessage {
		index = "Index"
	} else if tree.Year >= snapshotYear || tree.Modified != nil || slices.Contains(tree.MoreFields, "CommandValid") {
		valid = "m.CommandValid"
	}
	return fmt.Sprintf(shapeFormat, tree.RaftPackage(), strings.Join(append(imports, tree.Message.Import), "\n\t"),
		tree.Message.Name, valid, index, arguments, tree.CondInstall)
}
