// Package layout formats counts, paragraphs and tables for a terminal.
package layout

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/dustin/go-humanize/english"
)

// Count returns a number with its noun, such as "2 passes". Unlike [english.Plural], it does not
// group digits, because the number often stands beside others that are printed with %d.
func Count(n int, noun string) string { return fmt.Sprint(n, " ", english.PluralWord(n, noun, "")) }

// Wrap breaks a text into at least one line. The first line starts with prefix, and the others with
// indent. A line exceeds width only if it has a single word, so that a path can still be copied.
func Wrap(text, prefix, indent string, width int) []string {
	var lines []string
	line := prefix
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			line += word
		case utf8.RuneCountInString(line+" "+word) <= width:
			line += " " + word
		default:
			lines = append(lines, line)
			line = indent + word
		}
	}
	return append(lines, strings.TrimRight(line, " "))
}

// Table writes rows of cells. The first left columns are aligned to the left, and the others to the
// right. Package tabwriter has only one alignment for a whole table.
func Table(w io.Writer, rows [][]string, left int) {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			format := "%*s  "
			if i < left {
				format = "%-*s  "
			}
			line.WriteString(fmt.Sprintf(format, widths[i], cell))
		}
		fmt.Fprintln(w, strings.TrimRight(line.String(), " "))
	}
}
