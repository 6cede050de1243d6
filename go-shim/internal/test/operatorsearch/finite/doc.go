// Package finite is the mode of the operator search in which everything has a size and takes time. It
// runs real nodes on the TCP transport, over simulated links of 3 KiB/s to 1 MiB/s, in virtual time.
// Disks have a capacity and syncs can fail. Save, Restore, Apply and Sync can take minutes, and a
// DurableFSM gets the batches that pile up meanwhile. The sizes are a real service's, divided by a few
// thousand. Package operatorsearch explains plans and the commands.
//
// Under steady writes, the operator adds, wipes, restarts and backs up servers and transfers
// leadership, while links break, writes surge, disks fill up and files vanish.
//
// Most plans run the default log and snapshot trigger, with the log's files charged to the disk. The last word
// of a plan's setup selects quiet groups in the same log, a tail and failing reads: see logSetupOf.
//
// # Properties
//
//  1. Progress. When the faults have ended, every member catches up within a few times what the work
//     takes. A server runs one download at a time and gives none up without a fault. A snapshot file and
//     a forwarded command are sent about once. A server stops only if its log has filled a disk that was
//     made too small, or if its files have vanished. A burst on slow disks causes no election and no unknown outcome.
//  2. Bounds. The log, the number of files and a leader's entries in memory stay within the bounds that
//     package raft states. No file takes the last sixteenth of the log's reserve, stays without a need, or
//     replaces the log before it is durable. A DurableFSM writes no snapshot that nothing waits for.
//     Quiet groups pin no old log files, and kept entries leave the reserve unless a follower needs them.
//  3. Healthy means able to take over. A server is not healthy before it has applied what was committed at
//     its start, while it restores, or without its files. A leader chooses no busy successor if an idle one
//     could serve, a busy server does not stay the leader, and a rolling restart pauses the writes for at
//     most two election timeouts.
//  4. The FSM's contract is true. Only Apply overlaps the function that Save returns, no call follows
//     Stopped, and all servers reach the same states. No applied command is lost or applied again at another index.
//
// # Exceptions
//
//   - A download may start again with another file during a fault or within two election timeouts after it,
//     on a full disk, or if a new leader has a newer snapshot. A surge of writes that outruns the link
//     counts as a fault.
//   - A file may be sent again after a failed sync or on a full disk. Each broken connection may repeat
//     what was in its buffers, and each kill what was in the file's buffer.
//   - A forwarded command may fail, or be sent once more, if the leader changes. Its result may be lost
//     to a snapshot (ErrOvertaken).
//   - A leader whose log reaches its limit in a burst, because snapshots are slow, may transfer leadership.
//   - A burst may cost the leadership if the leader has just measured its disk at full speed.
//   - A backup may fail if a sync fails.
//   - A DurableFSM may write one snapshot whose follower has just gone, but not two in a row.
//   - Outside Restore, a successor counts as busy after half an election timeout in a call, and a leader after six.
//   - A log may exceed its limit during Restore, and while snapshots fail.
//
// # Not covered
//
// The store does not see the simulated volume, so its own check of the room for a copy always passes. Memory is
// derived from the entries that a leader sends, and is not measured.
package finite
