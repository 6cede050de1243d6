package core

import (
	"strings"
	"sync/atomic"
	"testing"
)

func TestOwnLibraryCausesNoWarning(t *testing.T) {
	if warning := TakeVersionWarning(); warning != "" {
		t.Error(warning)
	}
}

// A library that has every function links, so only the warning shows that it is of another release.
func TestOtherReleaseCausesOneWarningWithBothVersionsAndTheRemedy(t *testing.T) {
	var isChecked atomic.Bool
	warning := takeVersionWarning("99.0.0", &isChecked)
	for _, want := range []string{"module is version 99.0.0", "library is version " + moduleVersion, "pontoon-lib"} {
		if !strings.Contains(warning, want) {
			t.Errorf("%q lacks %q", warning, want)
		}
	}
	if again := takeVersionWarning("99.0.0", &isChecked); again != "" {
		t.Errorf("the second call returns %q", again)
	}
}
