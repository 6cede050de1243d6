package finding

// The pages of the guide. A test of package main checks that they exist.
const (
	PageTimers    = "docs/guide/timers.md"
	PageVotes     = "docs/guide/votes.md"
	PageOutdated  = "docs/guide/outdated-append.md"
	PageFigure8   = "docs/guide/figure-8.md"
	PageBackingUp = "docs/guide/backing-up.md"
	PageIsolated  = "docs/guide/isolated-server.md"
	PageSnapshots = "docs/guide/snapshot-meets-append.md"
	PageServices  = "docs/guide/services.md"
	PageNoop      = "docs/guide/no-op.md"
	PageApplies   = "docs/guide/applych.md"
	PageOthers    = "docs/guide/other-findings.md" // for the rules without a page of their own
)
