package timeline

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"pontoon.dev/go-shim/trace"
)

// The page would show a kind that it does not know as "event 21".
func TestPageKnowsEveryKindOfEvent(t *testing.T) {
	script, err := os.ReadFile("page/data.js")
	if err != nil {
		t.Fatal(err)
	}
	for number := range 256 {
		kind := trace.Kind(number)
		notDrawn := slices.Contains([]string{"Group", "Name", "Resume", "Print", "Line", "LineString"}, kind.String())
		if notDrawn || !regexp.MustCompile(`^[A-Za-z]+$`).MatchString(kind.String()) {
			continue
		}
		if !regexp.MustCompile(fmt.Sprintf(`\b%v: %d\b`, kind, number)).Match(script) {
			t.Errorf("KIND lacks %v: %d", kind, number)
		}
	}
}
