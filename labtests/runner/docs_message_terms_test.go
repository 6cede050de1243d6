package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// testPath matches the files whose strings only the authors of tests read.
var testPath = regexp.MustCompile(`_test\.go$|[/_]tests\.rs$|/(tests|testdata|fuzz_targets|fixtures|d3)/`)

func isProductFile(path, extension string) bool {
	return strings.HasSuffix(path, extension) && !testPath.MatchString(path)
}

// A lexer matches the comments and literals of a language, so that quotation marks in comments and
// character literals start no string. Its groups are the texts that a user may see.
var (
	goLexer = regexp.MustCompile(`(?s)//[^\n]*|/\*.*?\*/|'(?:\\.[^']*|[^\\'])'|` +
		"MustCompile\\((?:`[^`]*`|\\s*\\+\\s*)+|" + // patterns match the text of other programs
		`"((?:\\.|[^"\\])*)"|` + "`([^`]*)`")
	rustLexer = regexp.MustCompile(`(?s)//[^\n]*|/\*.*?\*/|'(?:\\.|[^\\'])'|` +
		`#\[cfg\(test\)\]\s*mod \w+ \{.*?\n\}|r#"(.*?)"#|"((?:\\.|[^"\\])*)"`)
	scriptLexer = regexp.MustCompile(`//[^\n]*|/\*.*?\*/|"((?:\\.|[^"\\\n])*)"|'([^'\n]*)'|` + "`([^`]*)`")
	shellLexer  = regexp.MustCompile(`(?m)(?:^|\s)#.*|"((?:\\.|[^"\\\n])*)"|'([^'\n]*)'`)
	makeLexer   = regexp.MustCompile(`(?m)## (.*)|^#.*|"([^"\n]*)"|'([^'\n]*)'`)
	pageLexer   = regexp.MustCompile(`(?:title|label|placeholder)="([^"]*)"|(?:>|\}\})([^<{"]*)`)
)

func lexerFor(path string) *regexp.Regexp {
	switch {
	case isProductFile(path, ".go"):
		return goLexer
	case isProductFile(path, ".rs"):
		return rustLexer
	case isProductFile(path, ".js"):
		return scriptLexer
	case isProductFile(path, ".html.tmpl"):
		return pageLexer
	case isProductFile(path, ".sh"), strings.HasPrefix(path, ".ci/"):
		return shellLexer
	case filepath.Base(path) == "Makefile", filepath.Ext(path) == ".mk":
		return makeLexer
	}
	return nil
}

var (
	// notProse matches escapes, and the names of variables in Rust's and the shell's strings.
	notProse = regexp.MustCompile(`\\[a-z]|\{[^{}\s]*\}|\$\w+`)
	// messageTerms adds to terms the words that have no ordinary use in a message.
	messageTerms = regexp.MustCompile(`(?i)(?:^|[^\w-])(answer(?:s|ed|ing)?|cut short|takes? over|hands? over)(?:$|[^\w-])`)
)

// messages returns the strings of source that users may see, each on its original line. A string
// without a space is taken for a key or a name, except on a page.
func messages(lexer *regexp.Regexp, source string) string {
	var text strings.Builder
	end := 0
	for _, match := range lexer.FindAllStringSubmatchIndex(source, -1) {
		for group := range slices.Chunk(match[2:], 2) {
			if group[0] < 0 {
				continue
			}
			if s := source[group[0]:group[1]]; strings.Contains(s, " ") || lexer == pageLexer {
				text.WriteString(strings.Repeat("\n", strings.Count(source[end:group[0]], "\n")))
				text.WriteString(notProse.ReplaceAllString(s, "|") + "|")
				end = group[1]
			}
		}
	}
	return text.String()
}

// releasedTexts are parts of error messages that the C test programs of 0.1.0 and 0.1.1 match.
// .ci/compat runs those programs on today's library, so each text must stay as it is, in its file.
var releasedTexts = map[string][]string{
	"rust/core/src/raft/validate.rs": {"terms fall"},
	"rust/ffi/src/blob/header.rs":    {"no state of a Pontoon server"},
	"rust/ffi/src/stored.rs":         {"entry {} stands in the place of entry {expected}", "a membership change is damaged"},
	"rust/store/src/group.rs":        {"group {group} can change its log from entry {} to {end} on, not from {from}"},
}

func nonstandardMessages(lexer *regexp.Regexp, source string) []string {
	text := messages(lexer, source)
	problems := nonstandardTerms(text)
	for _, at := range messageTerms.FindAllStringSubmatchIndex(text, -1) {
		line := 1 + strings.Count(text[:at[2]], "\n")
		problems = append(problems, fmt.Sprintf("%d: %q: use reply, truncated, leadership transfer", line, text[at[2]:at[3]]))
	}
	return problems
}

func TestDocumentsAndMessagesUseTheSameTerms(t *testing.T) {
	files := sourceFiles(t, root(t))
	for path, texts := range releasedTexts {
		for _, text := range texts {
			if !strings.Contains(files[path], text) {
				t.Errorf("%s no longer has %q, which released programs match", path, text)
			}
			files[path] = strings.ReplaceAll(files[path], text, "")
		}
	}
	used := map[*regexp.Regexp]bool{}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		lexer := lexerFor(path)
		if lexer == nil {
			continue
		}
		used[lexer] = used[lexer] || files[path] != ""
		for _, problem := range nonstandardMessages(lexer, files[path]) {
			t.Errorf("%s:%s", path, problem)
		}
	}
	for _, lexer := range []*regexp.Regexp{goLexer, rustLexer, scriptLexer, shellLexer, makeLexer, pageLexer} {
		if !used[lexer] {
			t.Errorf("no file was read with %v", lexer)
		}
	}
}

func TestDocumentsAndMessagesExcludeCommentsAndKeys(t *testing.T) {
	for _, c := range []struct{ path, source, want string }{
		{"a.go", "// \"a seat\"\nf('\"', \"folder\", \"is\\ndamaged, \\\"x\\\"\")\nMustCompile(`a heir`)\n`usage:\n no answer`",
			`2: "damaged" 5: "answer"`},
		{"a.rs", "/// a seat\nfn f<'a>(s: &'a str) { g(\"{folder} is \\\n damaged\") }\n" +
			"#[cfg(test)]\nmod tests {\n    g(\"a heir\");\n}\nconst A: &str = r#\"a \"ticket\"\"#;", `8: "ticket" 3: "damaged"`},
		{"a.js", "f(\"refused\"); // it's a seat\ng(who + \" refuses \", 'a heir')", `2: "refuses" 2: "heir"`},
		{".ci/a", "# a \"big seat\"\necho \"$folder is damaged\" # a heir", `2: "damaged"`},
		{"Makefile", "# a seat\nall: ## make a folder", `2: "folder"`},
		{"a.html.tmpl", "<p class=\"seat\" title=\"A heir\">{{.Folder}} Side by\nside, <b>damaged</b></p>",
			`1: "heir" 2: "damaged" 1: "Side by\nside"`},
	} {
		var found []string
		for _, problem := range nonstandardMessages(lexerFor(c.path), c.source) {
			place, _, _ := strings.Cut(problem, ": use ")
			found = append(found, place)
		}
		if got := strings.Join(found, " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.path, got, c.want)
		}
	}
	if lexerFor("a_test.go") != nil || lexerFor("rust/core/tests/a.rs") != nil {
		t.Error("the strings of tests are checked")
	}
}
