package passes

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"golang.org/x/term"
)

// Screen is a terminal, with lines at its bottom that are drawn again and again.
// A nil one is none.
type Screen struct {
	file  *os.File
	drawn int // lines
}

// NewScreen returns nil if the file is no terminal, or one that can do nothing.
func NewScreen(file *os.File) *Screen {
	s := &Screen{file: file}
	if name := os.Getenv("TERM"); name == "dumb" || name == "" || s.width() == 0 {
		return nil
	}
	return s
}

// width is in columns; 0 if the file is no terminal.
func (s *Screen) width() int {
	columns, _, err := term.GetSize(int(s.file.Fd()))
	if err != nil {
		return 0
	}
	return columns
}

// Draw replaces what was drawn.
func (s *Screen) Draw(lines ...string) {
	if s == nil {
		return
	}
	width := s.width()
	if width == 0 {
		width = 80 // a terminal that does not know
	}
	var text strings.Builder
	text.WriteString(s.clear())
	for _, line := range lines {
		text.WriteString(cut(line, width-1) + "\n")
	}
	s.drawn = len(lines)
	_, _ = s.file.WriteString(text.String())
}

// Erase makes room for other output.
func (s *Screen) Erase() {
	if s == nil {
		return
	}
	_, _ = s.file.WriteString(s.clear())
	s.drawn = 0
}

func (s *Screen) clear() string {
	if s.drawn == 0 {
		return ""
	}
	return fmt.Sprintf("\r\x1b[%dA\x1b[J", s.drawn)
}

// gotValue splits a test's message before the value that it got.
var gotValue = regexp.MustCompile(`^(.+)(\b(?:got|received)\b.*)$`)

// cut shortens a line to a number of columns by removing its middle. It shortens the expected and the actual
// value of a test's message separately.
func cut(line string, columns int) string {
	runes := []rune(line)
	if len(runes) <= columns || columns < 1 {
		return string(runes[:min(len(runes), max(columns, 0))])
	}
	if m := gotValue.FindStringSubmatch(line); m != nil {
		wanted := cut(m[1], max(columns/2, columns-len([]rune(m[2]))))
		return wanted + cut(m[2], columns-len([]rune(wanted)))
	}
	return string(runes[:columns/2]) + "…" + string(runes[len(runes)-(columns-1)/2:])
}
