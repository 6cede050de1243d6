package space

import "testing"

func TestSnapshotsVolumeFollowsTheLogsOnlyIfItMayBeTheSame(t *testing.T) {
	of := func(free, total uint64) Volume { return Volume{Free: free, Total: total} }
	for name, test := range map[string]struct {
		before    Pair
		log, want Volume
	}{
		"shared, filling":     {Pair{of(60, 100), of(60, 100)}, of(45, 100), of(45, 100)},
		"shared, emptying":    {Pair{of(60, 100), of(60, 100)}, of(90, 100), of(90, 100)},
		"another size":        {Pair{of(60, 100), of(60, 200)}, of(45, 100), of(60, 200)},
		"never below zero":    {Pair{of(60, 100), of(10, 100)}, of(20, 100), of(0, 100)},
		"never above total":   {Pair{of(10, 100), of(90, 100)}, of(50, 100), of(100, 100)},
		"no snapshot volume":  {Pair{of(60, 100), Unknown}, of(45, 100), Unknown},
		"log was not known":   {Pair{Unknown, of(60, 100)}, of(45, 100), of(60, 100)},
		"log is not measured": {Pair{of(60, 100), of(60, 100)}, Unknown, of(60, 100)},
	} {
		if got := test.before.WithLog(test.log); got != (Pair{test.log, test.want}) {
			t.Errorf("%s: got %+v, want the snapshots' volume %+v", name, got, test.want)
		}
	}
}
