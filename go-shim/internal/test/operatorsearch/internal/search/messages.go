package search

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
)

var (
	advice = regexp.MustCompile(`(?i)[:;,.] (then |or |and |so )?` +
		`(start|restart|stop|close|check|wait|recover|call|add|remove|correct|give|run|keep|replace|allow|use|see)\b`)
	erasing = regexp.MustCompile(`(?i)(with|on) an empty (storage|folder|directory)|` +
		`start (it|the server|this server) empty|take the server out|\b(erase|wipe)\b`)
	keeping = regexp.MustCompile(`(?i)\bkeep (this|the|its|a copy)|\baside\b`)
)

// Advises reports whether a message tells the operator what to do.
func Advises(text string) bool { return advice.MatchString(text) }

// AdvisesErasing reports whether a message tells the operator to give up a directory without keeping it.
func AdvisesErasing(text string) bool { return erasing.MatchString(text) && !keeping.MatchString(text) }

// Logger returns a logger that passes the text of each warning and error to a function.
func Logger(warn func(text string)) *slog.Logger { return slog.New(handler(warn)) }

type handler func(text string)

func (handler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (h handler) WithAttrs([]slog.Attr) slog.Handler             { return h }
func (h handler) WithGroup(string) slog.Handler                  { return h }

func (h handler) Handle(_ context.Context, record slog.Record) error {
	var text strings.Builder
	text.WriteString(record.Message)
	for attr := range record.Attrs {
		text.WriteString(" " + attr.String())
	}
	h(text.String())
	return nil
}
