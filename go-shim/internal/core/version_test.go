package core

import (
	"strings"
	"testing"
)

func TestOwnLibraryCausesNoWarning(t *testing.T) {
	if warning := TakeVersionWarning(); warning != "" {
		t.Error(warning)
	}
}

func TestVersionWarningNamesBothVersionsAndTheRemedy(t *testing.T) {
	for library, name := range map[string]string{"": "0.1.4 or earlier", "0.1.5": "0.1.5", "0.3.0": "0.3.0"} {
		warning := versionWarning("0.2.0", library)
		for _, want := range []string{"module is version 0.2.0", "library is version " + name, "pontoon-lib"} {
			if !strings.Contains(warning, want) {
				t.Errorf("%q lacks %q", warning, want)
			}
		}
	}
}
