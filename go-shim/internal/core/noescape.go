//go:build cgo && !pontoon_none

package core

// These directives let the frequent calls keep their arguments and outputs on the stack. cgo needs
// both for that. Without them, each call allocates: see BenchmarkCommit and
// TestCrossingsDoNotAllocate. A function that is not listed works in the same way, only slower.

/*
#cgo noescape pontoon_tick
#cgo nocallback pontoon_tick
#cgo noescape pontoon_receive
#cgo nocallback pontoon_receive
#cgo noescape pontoon_start
#cgo nocallback pontoon_start
#cgo noescape pontoon_undelivered
#cgo nocallback pontoon_undelivered
#cgo noescape pontoon_work
#cgo nocallback pontoon_work
#cgo noescape pontoon_work_done
#cgo nocallback pontoon_work_done
#cgo noescape pontoon_early
#cgo nocallback pontoon_early
#cgo noescape pontoon_apply
#cgo nocallback pontoon_apply
#cgo noescape pontoon_read
#cgo nocallback pontoon_read
#cgo noescape pontoon_reads
#cgo nocallback pontoon_reads
#cgo noescape pontoon_get_state
#cgo nocallback pontoon_get_state
#cgo noescape pontoon_events
#cgo nocallback pontoon_events
#cgo noescape pontoon_describe
#cgo nocallback pontoon_describe
#cgo noescape pontoon_load
#cgo nocallback pontoon_load
#include "pontoon.h"
*/
import "C"
