package core

import "sync/atomic"

// SegmentBytesForTests, if not 0, is the size of the log files of each store that OpenStore opens. Only package simlog
// sets it, because it needs the library of this release.
var SegmentBytesForTests atomic.Uint64
