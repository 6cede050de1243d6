package raft

import (
	"testing"
	"time"
)

func TestPartSizeFollowsTheDisk(t *testing.T) {
	const mib, ms = 1 << 20, time.Millisecond
	type save struct {
		bytes int
		took  time.Duration
	}
	for name, test := range map[string]struct {
		saves       []save
		first, next int // the limit of a batch's first part, and of a later one
	}{
		"no measurement":           {nil, mib, mib},
		"fast":                     {[]save{{mib, ms}}, 4 * mib, 4 * mib},
		"the largest part":         {[]save{{mib, ms}, {4 * mib, ms}, {16 * mib, ms}}, 16 * mib, 16 * mib},
		"half of the timeout":      {[]save{{mib, 250 * ms}}, 2 * mib, 2 * mib},
		"a short rest":             {[]save{{mib, ms}, {mib / 2, ms}}, 4 * mib, 4 * mib},
		"a short and slow rest":    {[]save{{mib, ms}, {mib / 2, 900 * ms}}, mib, 0},
		"slow bytes":               {[]save{{mib, 900 * ms}, {0, ms}, {0, ms}, {mib, 900 * ms}}, mib, mib},
		"slow syncs":               {[]save{{0, 600 * ms}, {0, 600 * ms}, {mib, 610 * ms}}, 4 * mib, 4 * mib},
		"syncs beyond the timeout": {[]save{{0, 1200 * ms}, {mib, 1210 * ms}}, 4 * mib, 4 * mib},
		"one slow sync":            {[]save{{0, ms}, {0, 600 * ms}, {mib, 610 * ms}}, mib, 0},
	} {
		sizer, now := partSizer{timeout: time.Second}, time.Hour
		for _, s := range test.saves {
			now += s.took
			sizer.note(s.bytes, s.took, now)
		}
		if first, next := sizer.limit(now), sizer.laterLimit(now); first != test.first || next != test.next {
			t.Errorf("%s: the limits are %d and %d, want %d and %d", name, first, next, test.first, test.next)
		}
		if limit := sizer.limit(now + 11*time.Second); limit != mib {
			t.Errorf("%s: after a pause the limit is %d", name, limit)
		}
	}
}
