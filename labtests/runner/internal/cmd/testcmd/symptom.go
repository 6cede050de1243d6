package testcmd

import (
	"cmp"
	"regexp"
	"strings"

	"pontoon.dev/labrun/internal/passes/failure"
	"pontoon.dev/labrun/internal/virtual"
)

// symptom is how a run failed, in words that plain go test prints too.
type symptom struct {
	message  string
	position string // of a panic, such as server.go:30
}

var (
	panicLine     = regexp.MustCompile(`panic: |fatal error: `)
	panicPosition = regexp.MustCompile(`^(.*) at (?:.*/)?(\S+\.go:\d+)`)
	testMessage   = regexp.MustCompile(`(?m)^\s*(?:\S+\.go:\d+: |` + virtual.Fatal + `)(.*)$`)
	number        = regexp.MustCompile(`0x[0-9a-f]+|\d+`)
)

// symptomOf describes the end of a failed run, and ignores what the test has logged before.
// Frames below goRoot, Go's own directory, are not a panic's position.
func symptomOf(o virtual.Outcome, goRoot string) symptom {
	switch o.How() {
	case "panic":
		o.Output = o.Output[panicLine.FindIndex(o.Output)[0]:]
		text := failure.Fold(&o, goRoot).Text
		if match := panicPosition.FindStringSubmatch(text); match != nil {
			return symptom{match[1], match[2]}
		}
		return symptom{message: text}
	case "hang":
		return symptom{message: "test timed out"}
	case "exit":
		output := strings.TrimSpace(string(o.Output))
		lastLine := output[strings.LastIndex(output, "\n")+1:]
		return symptom{message: cmp.Or(strings.TrimSpace(lastLine), "exit status")}
	}
	if all := testMessage.FindAllSubmatch(o.Output, -1); all != nil {
		return symptom{message: string(all[len(all)-1][1])}
	}
	return symptom{message: "FAIL"}
}

func (s symptom) hasMessageOf(other symptom) bool {
	return withoutNumbers(s.message) == withoutNumbers(other.message)
}

func (s symptom) occursIn(output string) bool {
	return strings.Contains(output, s.position) && strings.Contains(withoutNumbers(output), withoutNumbers(s.message))
}

// withoutNumbers removes the times, addresses and counts, which differ between runs.
func withoutNumbers(text string) string { return number.ReplaceAllString(text, "") }
