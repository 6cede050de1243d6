package testcmd

import (
	"errors"
	"fmt"
	"os"

	"github.com/google/pprof/profile"

	"pontoon.dev/labrun/internal/dirs"
	"pontoon.dev/labrun/internal/shell"
)

// mergeProfiles adds the CPU profiles in a directory, one for each run, to the file of -cpuprofile.
func (s *session) mergeProfiles(dir string) error {
	var all []*profile.Profile
	for _, file := range dirs.Matching(dir, "*") {
		// A process that panics leaves an empty file.
		if data, err := os.ReadFile(file); err == nil && len(data) > 0 {
			if p, err := profile.ParseData(data); err == nil {
				all = append(all, p)
			}
		}
	}
	if len(all) == 0 {
		fmt.Fprintln(os.Stderr, "labrun: there is no CPU profile, because no test ran to its end.")
		return nil
	}
	merged, err := profile.Merge(all)
	if err != nil {
		return fmt.Errorf("-cpuprofile: %w", err)
	}
	file, err := os.Create(s.cpuProfile)
	if err == nil {
		err = errors.Join(merged.Write(file), file.Close())
	}
	if err != nil {
		return fmt.Errorf("-cpuprofile: %w", err)
	}
	fmt.Fprintf(os.Stderr, "labrun: to see the CPU profile: go tool pprof -top -cum %s\n", shell.Quote(shell.Operand(s.cpuProfile)))
	return nil
}
