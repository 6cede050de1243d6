package trace

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestParseFieldMap(t *testing.T) {
	got, err := ParseFieldMap("PrevLogIndex=At.Slot, Success=Status:0,RequestVote=Raft.Elect,Term=A,Term=B")
	want := FieldMap{
		Methods: map[string]Type{"Elect": RequestVote},
		Fields:  []MappedField{{FieldPrevLogIndex, "At.Slot", ""}, {FieldSuccess, "Status", "0"}, {FieldTerm, "A", ""}, {FieldTerm, "B", ""}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for text, want := range map[string]string{
		"Term":            "PaperName=YourName",
		"Term=":           "PaperName=YourName",
		"Term=a b":        "PaperName=YourName",
		"Epoch=Term":      "the name on the left",
		"Term=Epoch:1":    "only Success and VoteGranted",
		"Success=Status:": "only Success and VoteGranted",
	} {
		if _, err := ParseFieldMap(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", text, err, want)
		}
	}
}

func TestMissingReturnsWhatWasSet(t *testing.T) {
	want := []Field{FieldTerm, FieldLeaderCommit}
	for _, text := range []string{"", "A:1 B:2"} {
		m := Message{Known: true, Text: text}
		m.SetMissing(want)
		if missing, rest := m.Missing(); m.Known || !slices.Equal(missing, want) || rest != text {
			t.Errorf("%q: missing %v, text %q", m.Text, missing, rest)
		}
	}
	m := Message{Text: "Err:(not found: key)"}
	if missing, rest := m.Missing(); missing != nil || rest != m.Text {
		t.Errorf("a field's value is taken for missing fields: %v, %q", missing, rest)
	}
}
