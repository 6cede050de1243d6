package space

import "math"

// Facts is what Decide needs to know. Log and Snapshots may be the same volume.
type Facts struct {
	Log, Snapshots Volume

	SegmentBytes   uint64 // the size of a log file
	SnapshotBytes  uint64 // Config.SnapshotBytes, or its default
	GrowsWithState bool   // it is the default, the log is on disk, and each compaction writes the whole state

	LogBytes   uint64
	StateBytes uint64 // the size of the stored snapshot, or 0 if a compaction writes no file
	// NextFileBytes is the size of the snapshot file that the node may have to begin next.
	NextFileBytes uint64
	// FileWants is the free space for which a snapshot file waits now, or 0.
	FileWants uint64
	// TransferNeedsFile and TransferNeedsEntries say what a follower of a DurableFSM still needs to catch up.
	TransferNeedsFile, TransferNeedsEntries bool
}

// Plan is what a node does about its disk space.
type Plan struct {
	// SnapshotAt is the size of the log at which a snapshot or a checkpoint is due.
	SnapshotAt uint64
	// OutgrowsAt is the size at which the log threatens to fill its volume, so that nothing may delay a compaction.
	OutgrowsAt uint64
	// IsShort is true if either volume is below its reserve.
	IsShort bool
	// IsTight is true if a longer log might not fit, or might leave no room for a snapshot that is due.
	IsTight bool
	// IsCrowded is true if a long log has left only the room that its compaction needs.
	IsCrowded bool

	DropsRedundantFile bool // the snapshot file of a DurableFSM, unless a follower needs it
	DropsOldFiles      bool // the older snapshots that followers are downloading
	DropsKeptEntries   bool // and the spare log files

	// Tightest is the volume that has the least to spare, and Needed is the free space that it should have.
	Tightest Volume
	Needed   uint64
}

// headroomSegments is the 128 MiB that the manual tells an operator to keep free.
const headroomSegments = 8

// Decide decides when to take a snapshot and what to discard.
func Decide(f Facts) Plan {
	plan := Plan{OutgrowsAt: math.MaxUint64, IsShort: f.Log.IsShort() || f.Snapshots.IsShort()}
	if f.Log.IsShort() {
		plan.OutgrowsAt = f.halfOfLogsRoom()
	}
	plan.IsTight = min(f.Log.Free, f.Snapshots.Free) < f.LogBytes || f.Snapshots.Free < f.Snapshots.Reserve+f.StateBytes*3/2
	lacksRoom := f.Log.IsShort() || f.sharedFree() < f.Snapshots.Reserve+f.StateBytes
	plan.IsCrowded = lacksRoom && f.LogBytes >= f.halfOfLogsRoom()
	plan.SnapshotAt = min(f.SnapshotBytes, plan.OutgrowsAt)
	if f.GrowsWithState {
		plan.SnapshotAt = f.growingTrigger()
	}

	switch {
	case f.FileWants > 0:
		plan.DropsRedundantFile = true
		plan.DropsKeptEntries = f.Log.Free < max(f.Log.Reserve, f.FileWants)
	default:
		plan.DropsRedundantFile = f.Snapshots.IsShort()
		plan.DropsOldFiles = mustFree(f.Snapshots, f.TransferNeedsFile)
		plan.DropsKeptEntries = mustFree(f.Log, f.TransferNeedsEntries)
	}

	plan.Tightest, plan.Needed = f.Snapshots, f.Snapshots.Reserve+f.NextFileBytes
	logNeeds := max(f.Log.Reserve, headroomSegments*f.SegmentBytes)
	if f.Log.Total > 0 && f.Log.Free+plan.Needed < f.Snapshots.Free+logNeeds {
		plan.Tightest, plan.Needed = f.Log, logNeeds
	}
	return plan
}

// mustFree reports whether a volume needs the space of something that only serves followers.
func mustFree(v Volume, isNeededByTransfer bool) bool {
	if isNeededByTransfer {
		return v.isCritical()
	}
	return v.IsShort()
}

// sharedFree is the space for which the log and a snapshot compete. If one volume has more, they are not the same.
func (f Facts) sharedFree() uint64 { return max(f.Log.Free, f.Snapshots.Free) }

// halfOfLogsRoom leaves the other half for the writes during a snapshot. Compacting less than a file frees nothing.
func (f Facts) halfOfLogsRoom() uint64 { return max((f.LogBytes+f.Log.Free)/2, f.SegmentBytes) }

// growingTrigger waits for half the size of the state, so that snapshots write two bytes for each byte of
// commands. It is earlier if the log or the snapshot would not fit then.
func (f Facts) growingTrigger() uint64 {
	half := f.StateBytes / 2
	room := minus(f.LogBytes+f.Snapshots.Free, f.StateBytes) // for the log, beside a second snapshot
	// The state may grow by the whole log, which grows further while the file is written.
	comfortable := max(min(half, minus(room, f.Snapshots.Reserve+half)), f.SnapshotBytes)
	lastChance := max(minus(f.LogBytes+f.sharedFree(), f.StateBytes+min(f.StateBytes, f.SegmentBytes)), f.SegmentBytes)
	return min(comfortable, lastChance, f.halfOfLogsRoom())
}

// IsLow reports whether the operator should enlarge a volume.
func (p Plan) IsLow() bool { return p.Tightest.Free < p.Needed }
