// Package compare is the command labrun compare: a short selection of the benchmark's rows.
package compare

import (
	"context"
	"time"

	"pontoon.dev/labrun/internal/bench"
)

var preset = bench.Preset{
	Name: "compare",
	Help: `usage: labrun compare [flags]

Compares Pontoon with etcd-io/raft, hashicorp/raft and a textbook Raft behind the lab
interface: one client, 64 commands in flight, and two of the lab's tests. labrun bench
has all rows. To add your own Raft: labrun compare -impl pontoon,~/6.5840

` + bench.Implementations,
	Impls: []string{"pontoon", "etcd", "hashicorp", "textbook"},
	Only:  `^(seq/3x2000x16$|outstanding64/|test/(BasicAgree|RPCBytes)$)`,
	Limit: 5 * time.Second,
}

// Command runs labrun compare.
func Command(ctx context.Context, args []string) error { return preset.Run(ctx, args) }
