package testcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/pprof/profile"
)

// mergeProfiles adds the CPU profiles in a directory, one for each run, to the file of -cpuprofile.
func (s *session) mergeProfiles(dir string) error {
	files, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is valid
	var all []*profile.Profile
	for _, file := range files {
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
	fmt.Fprintf(os.Stderr, "labrun: to see the CPU profile: go tool pprof -top -cum %s\n", shellWord(s.cpuProfile))
	return nil
}
