package hook

import (
	"slices"
	"strings"
	"unicode"
)

// name is an identifier split into lower-case words: PrevLogIdx and prev_log_idx are
// both prev, log, index.
type name []string

// keywords are the words whose misspellings are corrected.
var keywords = []string{"term", "index", "prev", "last", "commit", "entries", "success", "snapshot"}

func nameOf(identifier string) name {
	var n name
	runes, begin := []rune(identifier), 0
	for i := 0; i <= len(runes); i++ {
		letter := i < len(runes) && unicode.IsLetter(runes[i])
		if letter && (i == begin || !startsWord(runes, i)) {
			continue
		}
		if i > begin {
			n = append(n, corrected(strings.ToLower(string(runes[begin:i]))))
		}
		if begin = i; !letter {
			begin++
		}
	}
	return n
}

// startsWord reports whether a word of a camel-case identifier begins at i > 0.
func startsWord(runes []rune, i int) bool {
	return unicode.IsUpper(runes[i]) && (!unicode.IsUpper(runes[i-1]) || i+1 < len(runes) && unicode.IsLower(runes[i+1]))
}

var abbreviations = strings.NewReplacer("idx", "index", "prelog", "prevlog", "preindex", "previndex", "preterm", "prevterm")

func corrected(word string) string {
	word = abbreviations.Replace(word)
	if word == "list" || word == "fast" { // one letter from last, but words of their own
		return word
	}
	for _, keyword := range keywords {
		if oneTypo(word, keyword) {
			return keyword
		}
	}
	return word
}

// oneTypo reports whether a and b differ by at most one added, missing or changed
// letter, or by two swapped ones.
func oneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}

// is reports whether the words of n, joined, are one of the given names.
func (n name) is(names ...string) bool { return slices.Contains(names, strings.Join(n, "")) }

// has reports whether n contains one of the stems. A stem of up to three letters must
// be a whole word.
func (n name) has(stems ...string) bool {
	joined := strings.Join(n, "")
	return slices.ContainsFunc(stems, func(stem string) bool {
		return slices.Contains(n, stem) || len(stem) > 3 && strings.Contains(joined, stem)
	})
}

// ofEntry reports whether n refers to a log entry, as PrevLogTerm does and Term does not.
func (n name) ofEntry() bool {
	return n.has("prev", "preced", "before", "last", "latest", "log", "entry", "includ", "snap")
}

// isHint reports whether n is a hint for log backtracking, such as XTerm.
func (n name) isHint() bool { return n.has("x", "conflict", "hint", "first", "next") }
