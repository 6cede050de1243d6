package bench

import (
	"strings"

	"pontoon.dev/labrun/internal/labtree"
)

// adaptProbe rewrites a file of the probe or of the textbook Raft for the declarations of a tree.
func adaptProbe(text string, tree *labtree.Tree) string {
	var arguments []string
	imports := ""
	for _, p := range tree.Make {
		switch {
		case p.Role == labtree.Peers:
			arguments = append(arguments, "ends")
		case p.Role == labtree.Me:
			arguments = append(arguments, p.Type+"(me)")
		case p.Role == labtree.ApplyCh:
			arguments = append(arguments, "applyCh")
		case p.Role == labtree.Storage && tree.Persister.Import != "":
			imports += "import " + tree.Persister.Import + "\n"
			arguments = append(arguments, strings.Fields(tree.Persister.Import)[0]+".MakePersister()")
		case p.Role == labtree.Storage:
			arguments = append(arguments, "MakePersister()")
		}
	}
	if tree.Message.Import != "" {
		imports += "import " + tree.Message.Import + "\n"
	}
	return strings.NewReplacer(
		"package raft\n", "package "+tree.RaftPackage()+"\n",
		fileImports+`labrpc"`, "labrpc "+fileImports+tree.Directory("labrpc")+`"`,
		"type probeApplyMsg = ApplyMsg", imports+"type probeApplyMsg = "+tree.Message.Name,
		"Make(ends, me, MakePersister(), applyCh)", "Make("+strings.Join(arguments, ", ")+")",
	).Replace(text)
}

// unknownParameter returns a parameter of Make for which the probe has no value, or "".
func unknownParameter(tree *labtree.Tree) string {
	for _, p := range tree.Make {
		if p.Role == labtree.Other && !strings.HasPrefix(p.Type, "...") {
			return p.Name + " " + p.Type
		}
	}
	return ""
}
