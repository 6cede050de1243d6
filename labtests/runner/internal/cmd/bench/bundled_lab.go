package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pontoon.dev/labrun/benchreport"
	"pontoon.dev/labrun/internal/gotool"
	"pontoon.dev/labrun/internal/labtree"
)

// A checkout may be too old for a library, or a student may have changed the harness or labrpc so that only
// their own Raft fits. The other Rafts are then measured in the bundled lab, so that there are still ratios.

// failedInCheckout begins the reason for moving an implementation that was built, but did not start.
const failedInCheckout = "it FAILED in this checkout: "

// canMove reports whether the user's checkout may be what has made an implementation fail.
func (b *builder) canMove(impl *implementation) bool {
	isUnfetched := gotool.Unfetched(impl.output) != ""
	lacksLibrary := impl.plugin != nil && impl.raft == impl.Name // cargo has not built it
	if isUnfetched || lacksLibrary {
		return false
	}
	return b.mayMove && impl.tree == b.tree && !impl.isUsers
}

// moveToBundledLab places an implementation in the bundled lab, and records why.
func (b *builder) moveToBundledLab(impl *implementation, why string) error {
	bundled, err := labtree.Find(bundledLab(b.root))
	if err != nil {
		return err
	}
	impl.whyMoved = why
	return impl.placeIn(bundled)
}

// rebuildInBundledLab moves an implementation that has failed in the user's checkout, and builds it again.
func (b *builder) rebuildInBundledLab(ctx context.Context, impl *implementation, sections []section, why string) error {
	if err := b.moveToBundledLab(impl, why); err != nil {
		return err
	}
	return b.buildPrograms(ctx, impl, sections)
}

// recordLabs says in the document which of its implementations ran in another lab than the benchmark's.
func (b *builder) recordLabs(impls []*implementation, d *benchreport.Document) {
	for i, impl := range impls {
		switch {
		case !d.HasRun(i):
		case impl.whyMoved != "":
			d.Moved = append(d.Moved, i)
			note := fmt.Sprintf("%s ran in the bundled lab, because %s.", impl.Name, strings.TrimSuffix(impl.whyMoved, "."))
			if strings.HasPrefix(impl.whyMoved, failedInCheckout) {
				d.Notes = slices.Insert(d.Notes, 0, note) // the short report may have room only for the first notes
			} else {
				d.Notes = append(d.Notes, note)
			}
		case impl.tree.Src != b.tree.Src:
			d.Implementations[i].Lab = impl.tree.Src
		}
	}
	if d.HasSeveralNetworks() {
		dropClaimOfOneNetwork(d)
		d.DropRatiosOfOtherWork()
	}
}

// dropClaimOfOneNetwork corrects the sections' terms for a document whose Rafts ran in different labs.
func dropClaimOfOneNetwork(d *benchreport.Document) {
	for i := range d.Sections {
		terms := slices.Clone(d.Sections[i].Terms)
		for j := range terms {
			terms[j] = strings.Replace(terms[j], "The same for all:", "For each Raft, from the lab in which it ran:", 1)
		}
		d.Sections[i].Terms = terms
	}
}
