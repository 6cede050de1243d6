package layout

import (
	"strings"
	"testing"
)

func TestCountInflectsTheNoun(t *testing.T) {
	for want, got := range map[string]string{
		"1 pass": Count(1, "pass"), "1000 passes": Count(1000, "pass"), "0 runs": Count(0, "run"), "2 CPUs": Count(2, "CPU"),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWrapCountsCharactersAndKeepsWordsWhole(t *testing.T) {
	for text, want := range map[string]string{
		"":                   "-",
		"2× a\n  µs b":       "- 2× a µs| b",
		"see /a/long/path x": "- see| /a/long/path| x",
	} {
		if got := strings.Join(Wrap(text, "- ", " ", 9), "|"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestTableAlignsRowsOfAnyLength(t *testing.T) {
	var got strings.Builder
	Table(&got, [][]string{{"a", "2×", "1"}, {"long"}, {"b", "100", "20"}}, 1)
	if want := "a      2×   1\nlong\nb     100  20\n"; got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
