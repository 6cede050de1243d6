package phrase

import (
	"fmt"
	"strings"
	"time"

	"pontoon.dev/go-shim/trace"
)

func Times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

func Round(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }

// ServerList formats server IDs: "servers 0, 1 and 4".
func ServerList(ids []int) string {
	switch len(ids) {
	case 0:
		return "no server"
	case 1:
		return fmt.Sprintf("server %d", ids[0])
	}
	first := strings.Trim(fmt.Sprint(ids[:len(ids)-1]), "[]")
	return fmt.Sprintf("servers %s and %d", strings.ReplaceAll(first, " ", ", "), ids[len(ids)-1])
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

// Shorten keeps both ends of a long text.
func Shorten(text string) string {
	if runes := []rune(text); len(runes) > 80 {
		return string(runes[:24]) + "…" + string(runes[len(runes)-48:])
	}
	return text
}

// Operation formats a clerk's call: Append("k", "v").
func Operation(op *trace.Operation) string {
	switch {
	case op.Method == "Get":
		return fmt.Sprintf("Get(%q)", Shorten(op.Key))
	case op.Versioned:
		return fmt.Sprintf("%s(%q, %q, version %d)", op.Method, Shorten(op.Key), Shorten(op.Value), op.Version)
	}
	return fmt.Sprintf("%s(%q, %q)", op.Method, Shorten(op.Key), Shorten(op.Value))
}

// Result formats what a clerk's call returned, with a space before each part.
func Result(op *trace.Operation) (text string) {
	if short := Shorten(op.Output); len(short) != op.OutputLen {
		text = fmt.Sprintf(" %q (%d bytes)", short, op.OutputLen)
	} else if op.HasOutput {
		text = fmt.Sprintf(" %q", short)
	}
	if op.Versioned && op.HasOutput {
		text += fmt.Sprintf(", version %d,", op.OutputVersion)
	}
	return strings.TrimRight(text+" "+op.Err, " ")
}
