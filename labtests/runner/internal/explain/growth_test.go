package explain

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// explainShape does what labrun explain does, and returns the IDs of the findings and the bytes that it allocated.
func explainShape(t *testing.T, s shape, n int) (ids []string, allocated uint64) {
	recorded := parse(t, s.script(n))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	found := Of(recorded)
	if err := WriteView(io.Discard, recorded, found, View{Around: s.around}); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	for _, f := range found {
		ids = append(ids, f.Rule.ID)
	}
	return ids, after.TotalAlloc - before.TotalAlloc
}

// The two sizes of each shape. Linear work grows fourfold between them, and quadratic work sixteenfold.
const (
	smallShape = 500
	largeShape = 4 * smallShape
	maxGrowth  = 5.5
)

// shapeEnv has the name and the size of the only shape that a process explains.
const shapeEnv = "EXPLAIN_TEST_SHAPE"

func TestLongTracesGetTheirFindingsInLinearMemory(t *testing.T) {
	if name, size, isChild := strings.Cut(os.Getenv(shapeEnv), "="); isChild {
		n, _ := strconv.Atoi(size)
		explainShape(t, shapes[name], n)
		return
	}
	for name, s := range shapes {
		_, small := explainShape(t, s, smallShape)
		ids, large := explainShape(t, s, largeShape)
		if first := append(ids, "")[0]; first != s.want {
			t.Errorf("%s: the findings are %v, want %q first", name, ids, s.want)
		}
		if float64(large) > 1.5*maxGrowth*float64(small) { // slices and maps grow in steps
			t.Errorf("%s: %d bytes were allocated, and %d for a quarter of the trace", name, large, small)
		}
	}
}

// Go's coverage counters count the work: no block of the analysis may run disproportionately often in a longer trace.
func TestWorkIsLinear(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "counting.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-covermode=count", "-coverpkg=./...", "-o", binary).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name := range shapes {
		small, large := countBlocks(t, binary, name, smallShape), countBlocks(t, binary, name, largeShape)
		for block, count := range large {
			if count > 50*largeShape && float64(count) > maxGrowth*float64(small[block]) {
				t.Errorf("%s: %s ran %d times, and %d times for a quarter of the trace", name, block, count, small[block])
			}
		}
	}
}

// countBlocks returns how often each block of code runs for a shape.
func countBlocks(t *testing.T, binary, name string, n int) map[string]int {
	profile := filepath.Join(t.TempDir(), "counts")
	cmd := exec.Command(binary, "-test.run=^TestLongTracesGetTheirFindingsInLinearMemory$", "-test.coverprofile="+profile)
	cmd.Env = append(os.Environ(), shapeEnv+"="+name+"="+strconv.Itoa(n))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 3 {
			counts[words[0]], _ = strconv.Atoi(words[2])
		}
	}
	if len(counts) == 0 {
		t.Fatalf("%s: nothing was counted", name)
	}
	return counts
}

// shape is a kind of long trace: a script of some parts, of which those with a $ are repeated.
type shape struct {
	want   string // the ID of the first finding, or ""
	around time.Duration
	parts  []string
}

// script repeats parts n times. In them $ counts from 1, $- is one less and $+ is one more. % is n, and @ is a time
// that advances by a millisecond with each repetition.
func (s shape) script(n int) string {
	var text strings.Builder
	now := 0
	for _, part := range s.parts {
		for i := 1; i == 1 || (i <= n && strings.Contains(part, "$")); i++ {
			now++
			numbers := strings.NewReplacer("$-", strconv.Itoa(i-1), "$+", strconv.Itoa(i+1), "$", strconv.Itoa(i),
				"%", strconv.Itoa(n), "@", strconv.Itoa(now))
			text.WriteString(numbers.Replace(strings.ReplaceAll(part, ";", "\n")) + "\n")
		}
	}
	return text.String()
}
