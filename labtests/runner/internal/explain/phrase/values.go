package phrase

import (
	"fmt"
	"strings"
	"time"
)

func Times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

func Round(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }

func Number(n uint64) string { return fmt.Sprint(n) }

// ServerList writes a list of them: "servers 0, 1 and 4".
func ServerList(ids []int) string {
	switch len(ids) {
	case 0:
		return "no server"
	case 1:
		return fmt.Sprintf("server %d", ids[0])
	}
	var b strings.Builder
	b.WriteString("servers ")
	for i, id := range ids {
		switch {
		case i == len(ids)-1:
			b.WriteString(" and ")
		case i > 0:
			b.WriteString(", ")
		}
		fmt.Fprint(&b, id)
	}
	return b.String()
}

func Clock(d time.Duration) string { return fmt.Sprintf("%.4f s", d.Seconds()) }

// Sentence is text in one line, with a full stop.
func Sentence(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if text != "" && !strings.ContainsAny(text[len(text)-1:], ".!?") {
		text += "."
	}
	return text
}
