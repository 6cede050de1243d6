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

// A student may change the harness or labrpc so that only their own Raft fits. labrun compare then measures
// the other Rafts in the bundled lab, so that there are still ratios.

// canMove reports whether the user's checkout may be what has made an implementation fail.
func (b *builder) canMove(impl *implementation) bool {
	isUnfetched := gotool.Unfetched(impl.output) != ""
	lacksLibrary := impl.plugin != nil && impl.raft == impl.Name // cargo has not built it
	return b.mayMove && impl.tree == b.tree && !impl.isUsers && !isUnfetched && !lacksLibrary
}

// moveToBundledLab builds an implementation in the bundled lab, and notes why.
func (b *builder) moveToBundledLab(ctx context.Context, impl *implementation, sections []section, why string) error {
	bundled, err := labtree.Find(bundledLab(b.root))
	if err == nil {
		err = impl.placeIn(bundled)
	}
	if err == nil {
		err = b.buildPrograms(ctx, impl, sections)
	}
	if err == nil && impl.Failure == "" {
		b.notes = append(b.notes, fmt.Sprintf("%s ran in the bundled lab, because %s", impl.Name, why))
	}
	return err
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
