package hook

import (
	"strings"
	"testing"
)

type textKind int

func (textKind) String() string { return "Append" }

type textArgs struct {
	Key, Value string
	Kind       textKind
	Seq        int
}

func (textArgs) String() string { return "hides the fields" }

type textCycle struct{ Next *textCycle }

func TestCommandTextShowsWhatGobCarries(t *testing.T) {
	type command struct {
		Args   *textArgs
		Data   any
		Shards map[int]*textArgs
		Done   chan bool
		local  int
	}
	for want, value := range map[string]any{
		"101":   101,
		"<nil>": nil,
		"{Args:{Key:k Value:x 0 1 y Kind:Append Seq:0}}":                  command{Args: &textArgs{Key: "k", Value: "x 0 1 y"}, Done: make(chan bool), local: 1},
		"{Shards:map[1:{Kind:Append Seq:7} 2:{Key:k Kind:Append Seq:0}]}": &command{Shards: map[int]*textArgs{2: {Key: "k"}, 1: {Seq: 7}}},
		`{Data:{"Key":"k"}}`: command{Data: []byte(`{"Key":"k"}`)},
		"{Data:(3 bytes)}":   command{Data: []byte{0, 1, 2}},
		"{Data:[1 2]}":       command{Data: []int{1, 2}},
	} {
		if got := commandText(value); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	cycle := &textCycle{}
	cycle.Next = cycle
	if got := commandText(cycle); !strings.HasPrefix(got, "{Next:{Next:") || len(got) > maxText+len("…") {
		t.Errorf("a command that points to itself: %q", got)
	}
}
