package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"pontoon.dev/go-shim/raft"
)

func restored(t *testing.T, snapshot io.Reader) map[string]string {
	t.Helper()
	w, content := &words{}, map[string]string{}
	if err := w.Restore(raft.Snapshot{State: snapshot}); err != nil {
		t.Fatal(err)
	}
	w.Range(func(word, meaning any) bool { content[word.(string)] = meaning.(string); return true })
	return content
}

func TestSnapshotKeepsEveryByte(t *testing.T) {
	want := map[string]string{"greeting": "hello, 世界", "empty": "", "\xff": "first", "\xfe": "second", "\ufffd": "third", "lines": "a\r\n\"b\"="}
	for b := range 256 {
		want[fmt.Sprint("byte ", b)] = string([]byte{byte(b)})
	}
	w := &words{}
	for word, meaning := range want {
		w.Apply(raft.Entry{Command: fmt.Appendf(nil, "%q=%q", word, meaning)})
	}
	var snapshot bytes.Buffer
	write, err := w.Save()
	if err != nil || write(&snapshot) != nil {
		t.Fatal("the snapshot fails: ", err)
	}
	if got := restored(t, &snapshot); !maps.Equal(got, want) {
		t.Errorf("restored %q", got)
	}
}

func TestOlderSnapshotIsRestored(t *testing.T) {
	got := restored(t, strings.NewReader(`{"greeting":"hello","tag":"\u003cb\u003e"}`+"\n"))
	if !maps.Equal(got, map[string]string{"greeting": "hello", "tag": "<b>"}) {
		t.Errorf("restored %q", got)
	}
}

func TestUnknownCommandStopsTheServer(t *testing.T) {
	defer func() {
		if cause := fmt.Sprint(recover()); !strings.Contains(cause, "upgrade this server") {
			t.Errorf("Apply ended with %s", cause)
		}
	}()
	(&words{}).Apply(raft.Entry{Command: []byte(`"word"="meaning" if absent`)})
}
