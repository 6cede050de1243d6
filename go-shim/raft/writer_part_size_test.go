package raft

import (
	"testing"
	"time"
)

func TestPartSizeFollowsTheDisk(t *testing.T) {
	const mib, ms = 1 << 20, time.Millisecond
	const pause = -1 // instead of a size
	type save struct {
		bytes int
		took  time.Duration
	}
	for name, test := range map[string]struct {
		saves       []save
		part, batch int
		wantsProbe  bool
	}{
		"no measurement":           {nil, mib, 4 * mib, false},
		"fast":                     {[]save{{mib, ms}}, 4 * mib, 16 * mib, false},
		"fast long ago":            {[]save{{mib, ms}, {pause, 11 * time.Second}}, mib, 4 * mib, false},
		"the largest part":         {[]save{{mib, ms}, {4 * mib, ms}, {16 * mib, ms}}, 16 * mib, 16 * mib, false},
		"half of the timeout":      {[]save{{mib, 250 * ms}}, 2 * mib, 2 * mib, false},
		"a short rest":             {[]save{{mib, ms}, {mib / 2, ms}}, 4 * mib, 16 * mib, false},
		"a short and slow rest":    {[]save{{mib, ms}, {mib / 2, 900 * ms}}, mib, mib, true},
		"slow bytes":               {[]save{{mib, 900 * ms}, {0, ms}, {0, ms}, {mib, 900 * ms}}, mib, mib, false},
		"slow syncs":               {[]save{{0, 600 * ms}, {0, 600 * ms}, {mib, 610 * ms}}, 4 * mib, 16 * mib, false},
		"probes find slow syncs":   {[]save{{mib, 610 * ms}, {0, 600 * ms}, {0, 600 * ms}}, 4 * mib, 16 * mib, false},
		"syncs beyond the timeout": {[]save{{0, 1200 * ms}, {0, 1200 * ms}, {mib, 1205 * ms}}, 4 * mib, 16 * mib, false},
		"one slow sync":            {[]save{{0, ms}, {0, 600 * ms}, {mib, 610 * ms}}, mib, mib, true},
		"slow syncs long ago":      {[]save{{0, 600 * ms}, {0, 600 * ms}, {pause, time.Minute}, {mib, 610 * ms}}, 4 * mib, 16 * mib, false},
		"a small and slow Save":    {[]save{{mib / 8, 700 * ms}}, mib, mib, false},
	} {
		sizer, now := partSizer{timeout: time.Second, smallest: mib}, time.Hour
		for _, s := range test.saves {
			now += s.took
			if s.bytes != pause {
				sizer.note(measuredSave{s.bytes, s.took, now})
			}
		}
		part, batch := sizer.limit(now), sizer.batchLimit(now)
		if part != test.part || batch != test.batch || sizer.wantsProbe() != test.wantsProbe {
			t.Errorf("%s: got %d, %d and %v, want %+v", name, part, batch, sizer.wantsProbe(), test)
		}
	}
}
