package space

import (
	"math"
	"testing"

	"pontoon.dev/go-shim/internal/test/truthtable"
)

// All sizes in these tests are in MiB.

func free(mib uint64) Volume { return Volume{Free: mib, Total: 1 << 20, Reserve: 128} }

func TestTriggerTable(t *testing.T) {
	for _, row := range []struct {
		name                   string
		configured, state, log uint64
		logVolume, snapshots   Volume
		want                   uint64
	}{
		{"a small state", 0, 1, 10, free(1000), free(1000), 64},
		{"a large state on the manual's volume", 0, 1024, 500, free(2500), free(2500), 512},
		{"volumes that cannot be measured", 0, 1024, 500, Unknown, Unknown, 512},
		{"the state might outgrow the room", 0, 1024, 100, free(1764), free(1764), 200},
		{"a tight volume", 0, 1024, 10, free(1150), free(1150), 64},
		{"the snapshot would not fit later", 0, 100, 10, free(140), free(140), 34},
		{"the snapshots' own volume is tight", 0, 10, 10, free(1000), free(19), 64},
		{"the log would not fit", 0, 0, 10, free(50), free(50), 30},
		{"a full volume", 0, 0, 1, free(0), free(0), 16},
		{"the log's own volume is smaller than the state", 0, 2048, 100, free(900), free(5000), 500},
		{"a configured size", 600, 4096, 500, free(200), free(200), 600},
		{"a configured size below the reserve", 600, 1, 100, free(100), free(100), 100},
		{"a small configured size on a full volume", 1, 0, 1, free(0), free(0), 1},
		{"the largest configured size", math.MaxUint64, 1, 100, Unknown, free(10), math.MaxUint64},
	} {
		facts := Facts{Log: row.logVolume, Snapshots: row.snapshots, SegmentBytes: 16, LogBytes: row.log, StateBytes: row.state}
		if facts.SnapshotBytes = row.configured; row.configured == 0 {
			facts.SnapshotBytes, facts.GrowsWithState = 64, true
		}
		if got := Decide(facts).SnapshotAt; got != row.want {
			t.Errorf("%s: a snapshot at %d, want %d", row.name, got, row.want)
		}
	}
}

func TestRoomDuringAReplay(t *testing.T) {
	for _, row := range []struct {
		state, log, logFree, snapshotsFree uint64
		isTight, isCrowded                 bool
	}{
		{1024, 600, 2400, 2400, false, false},
		{1024, 1400, 1600, 1600, true, false},
		{1024, 1900, 1100, 1100, true, true},
		{1024, 100, 1100, 1100, true, false},
		{1024, 1900, 1100, 9000, true, false},
		{0, 600, 400, 400, true, false},
		{0, 900, 100, 9000, true, true},
		{0, 10, 5, 5, true, false},
	} {
		plan := Decide(Facts{Log: free(row.logFree), Snapshots: free(row.snapshotsFree), SegmentBytes: 16, LogBytes: row.log, StateBytes: row.state})
		if plan.IsTight != row.isTight || plan.IsCrowded != row.isCrowded {
			t.Errorf("%+v: got %+v", row, plan)
		}
	}
}

var (
	levels    = map[string]Volume{"unknown": Unknown, "ample": free(128), "short": free(16), "critical": free(15)}
	fileWants = map[string]uint64{"no": 0, "little": 1, "more": 129}
)

func TestKeptEntriesTable(t *testing.T) {
	truthtable.Check(t, `
		log       snapshots       fileWants    transfer  result
		unknown   ample,critical  *            *         keep
		ample     *               no,little    *         keep
		ample     *               more         *         drop
		short     *               no           yes       keep
		short     *               no           no        drop
		short     *               little,more  *         drop
		critical  *               *            *         drop
	`, func(in truthtable.Inputs) string {
		plan := Decide(Facts{
			Log: levels[in["log"]], Snapshots: levels[in["snapshots"]],
			FileWants: fileWants[in["fileWants"]], TransferNeedsEntries: in.Is("transfer"),
		})
		return map[bool]string{false: "keep", true: "drop"}[plan.DropsKeptEntries]
	})
}

func TestSnapshotFilesTable(t *testing.T) {
	names := map[[2]bool]string{{false, false}: "keep", {true, false}: "redundant", {true, true}: "redundant+old"}
	truthtable.Check(t, `
		snapshots      log             fileWants  transfer  result
		*              ample,critical  more       *         redundant
		unknown,ample  *               no         *         keep
		short          *               no         yes       redundant
		short          *               no         no        redundant+old
		critical       *               no         *         redundant+old
	`, func(in truthtable.Inputs) string {
		plan := Decide(Facts{
			Log: levels[in["log"]], Snapshots: levels[in["snapshots"]],
			FileWants: fileWants[in["fileWants"]], TransferNeedsFile: in.Is("transfer"),
		})
		return names[[2]bool{plan.DropsRedundantFile, plan.DropsOldFiles}]
	})
}

func TestTightestVolumeIsReported(t *testing.T) {
	small := Volume{Free: 60, Total: 300, Reserve: 30}
	for _, row := range []struct {
		log, snapshots, want Volume
		nextFile, needed     uint64
	}{
		{free(2000), free(2000), free(2000), 1024, 1152},
		{small, small, small, 1, 128},
		{free(200), free(2000), free(200), 1024, 128},
		{free(200), free(1100), free(1100), 1024, 1152},
		{free(200), Unknown, free(200), 0, 128},
		{Unknown, small, small, 1, 31},
		{Unknown, Unknown, Unknown, 0, 0},
	} {
		plan := Decide(Facts{Log: row.log, Snapshots: row.snapshots, SegmentBytes: 16, NextFileBytes: row.nextFile})
		if plan.Tightest != row.want || plan.Needed != row.needed {
			t.Errorf("%+v: got %+v, which needs %d", row, plan.Tightest, plan.Needed)
		}
	}
}

func TestPaceHoldsOnlyWritesThatWouldNotFit(t *testing.T) {
	const steps, room = 1000, 95_000
	for _, perStep := range []uint64{1, 90, 110, 1000} {
		var pace Pace
		var written, held uint64
		for step := range uint64(steps) {
			if pace.Allows(Volume{Free: 127_000 - written, Reserve: 128_000}, steps-step, written) {
				written += perStep
			} else {
				held++
			}
		}
		offered := perStep * steps
		if (held > 0) != (offered > room) || written > room+perStep || written < min(offered, room)*9/10 {
			t.Errorf("of %d bytes, %d were written, with %d waits", offered, written, held)
		}
	}
}
