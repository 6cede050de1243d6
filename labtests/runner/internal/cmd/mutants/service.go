package mutants

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Bug is a deliberate one of what stands above Raft. labrun test puts it into the file for
// a run if the environment's PONTOON_MUTANT names it.
type Bug struct {
	Name     string
	File     string // below go-shim
	Old, New string // what the file has exactly once, and what stands there instead
	Lab      string // the tree below labtests/src with the tests that notice: raft, or raft1 for 2025's
	Part     string
	Tests    string // each fails within a few passes
}

// Bugs are the known ones.
var Bugs = []Bug{
	{"map-twice", "lab/mapreduce/table.go", "= 10 * time.Second", "= time.Second", "raft", "mr", "job_count"},
	{"lost-map-counts", "lab/mapreduce/schedule.go", "t.giveUp(r)", "t.finish(r)", "raft", "mr", "crash"},
	{"command-twice", "rsm/sessions.go", "case serial > entry.serial:", "case serial >= entry.serial:", "raft", "kvraft", "TestUnreliable3A TestUnreliableOneKey3A"},
	{"append-twice", "lab/service/single.go", "latest.serial == serial {", "latest.serial > serial {", "raft", "kvsrv", "TestUnreliable2 TestUnreliableOneKey2"},
	{"never-maybe", "lab/kv/alone.go", "WrongVersion && !first:", "WrongVersion && first && !first:", "raft1", "kvsrv1", "TestUnreliableNet"},
	{"release-of-others", "lab/service/lock.go", "value == name && !l.put", `value != "" && !l.put`, "raft1", "lock", "TestHardRelease"},
	{"shard-in-two-groups", "lab/shards/state.go", "s.shards[n] = nil", "_ = n", "raft", "shardkv", "TestJoinLeave TestSnapshot"},
	{"table-left-behind", "lab/shards/state.go", "s.shards[n].append(", "(&shard{data: s.shards[n].data}).append(", "raft", "shardkv", "TestUnreliable2 TestUnreliable3"},
	{"next-config-too-early", "lab/shards/state.go", "if s.coming(n) {", "if false && s.coming(n) {", "raft", "shardkv", "TestSnapshot TestMissChange"},
	{"unserved-during-change", "lab/shards/state.go", "if shard == nil {\n\t\treturn", "if shard == nil || s.awaits() {\n\t\treturn", "raft", "shardkv", "TestChallenge2Unaffected TestChallenge2Partial"},
	{"late-parcel", "lab/shards/state.go", "!s.coming(shards.Int())", "false && s.coming(shards.Int())", "raft", "shardkv", "TestUnreliable2"},
	{"write-twice", "lab/shards/state.go", "case serial <= seen[client]:", "case serial < seen[client]:", "raft", "shardkv", "TestUnreliable1 TestUnreliable2"},
	{"groups-in-map-order", "lab/shards/config.go", "slices.Sort(gids)", "", "raft", "shardctrler", "TestMulti"},
	{"shard-at-two-groups", "lab/shardgrp/store.go", "sh.status != serving:", "sh.status == absent:", "raft1", "shardkv1", "TestOneConcurrentClerkReliable5A TestManyConcurrentClerkReliable5A"},
	{"shard-installed-again", "lab/shardgrp/store.go", "opInstall && sh.num < num:", "opInstall && sh.num <= num:", "raft1", "shardkv1", "TestHardHelper5A"},
	{"change-left-unfinished", "lab/shardgrp/controller.go", "c.read(); r.Next != nil {", "c.read(); r.Next != nil && r.Now.Num < 0 {", "raft1", "shardkv1", "TestRecoverCtrler5B TestPartitionControllerJoin5C"},
}

// Patch returns the file below shim with the bug of this name in it, by its path; nothing if
// no Bug has that name.
func Patch(shim, name string) (map[string]string, error) {
	at := slices.IndexFunc(Bugs, func(b Bug) bool { return b.Name == name })
	if at < 0 {
		return nil, nil
	}
	b := Bugs[at]
	path := filepath.Join(shim, b.File)
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if n := strings.Count(string(text), b.Old); n != 1 {
		return nil, fmt.Errorf("the bug %s stands for %q, which %s has %d times instead of once", b.Name, b.Old, path, n)
	}
	return map[string]string{path: strings.Replace(string(text), b.Old, b.New, 1)}, nil
}
