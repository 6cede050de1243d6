package testcmd

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"pontoon.dev/labrun/internal/overlay/replace"
	"pontoon.dev/labrun/internal/rustlib"
)

// referenceTimeout limits the compilation for an experiment, which the user has not asked for.
const referenceTimeout = 2 * time.Minute

// reference returns a function that compiles the student's services on Pontoon's Raft, or nil if the session
// tests no such service on another Raft. The function returns nil if they do not compile there.
func (s *session) reference(ctx context.Context) func() once {
	kept := s.overlay.OwnServices()
	if len(kept) == 0 || !s.tree.NeedsRaft() || s.tree.Modified != nil || s.impl == replace.Pontoon || !rustlib.Ready(s.pontoon) {
		return nil
	}
	return sync.OnceValue(func() once {
		ctx, cancel := context.WithTimeout(ctx, referenceTimeout)
		defer cancel()
		o := *s.options
		o.impl, o.plugin, o.keep, o.verbose, o.race, o.cpuProfile = replace.Pontoon, nil, kept, false, false, ""
		other := &session{options: &o, work: filepath.Join(s.work, "reference")}
		other.announced, other.repeating, other.oneProcess = true, true, s.oneProcess
		if os.Mkdir(other.work, 0o777) != nil || other.begin(ctx, s.pontoon, s.tree) != nil {
			return nil
		}
		program, err := other.compileWith(ctx, instruments{trace: true, virtual: true, entry: true, seeds: true})
		if err != nil {
			return nil
		}
		return other.addInitFallback(program)
	})
}
