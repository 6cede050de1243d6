package browser

import (
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/timeline"
	"pontoon.dev/labrun/internal/timeline/recording"
)

func TestTimelineShowsSeedAndPrintsInView(t *testing.T) {
	run, _ := recording.Load(t, recording.Planted)
	run.Seed = 4711
	run.Prints = []trace.Print{{At: 10 * time.Millisecond, Text: "<b>early"}, {At: 10 * time.Millisecond, Text: "</b>\n"}, {At: time.Second, Text: "late\nlater\n"}}
	var page strings.Builder
	if err := timeline.Write(&page, run, nil, "Prints"); err != nil {
		t.Fatal(err)
	}
	b := open(t, page.String(), view{})
	shows := func(lines string) error {
		return b.holds(`[...document.querySelectorAll("#prints li span")].map((s) => s.textContent).join() === "` + lines + `"`)
	}
	if err := all(
		b.holds(`document.getElementById("facts").textContent.includes("seed 4711")`),
		b.click("#whole"), shows("<b>early</b>,late,later"),
		b.follow("t=1000&span=50"), shows("late,later"),
		b.do(`const f = document.getElementById("print-filter"); f.value = "LATER"; f.dispatchEvent(new Event("input"))`), shows("later"),
		nothingIsSaid(b),
	); err != nil {
		t.Error(err)
	}
}
