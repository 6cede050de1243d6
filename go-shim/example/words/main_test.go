package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// The test binary is also the server.
func TestMain(m *testing.M) {
	if os.Getenv("WORDS_SERVER") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

func TestOnlyAnOperatorBootstraps(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	for _, step := range []struct{ args, failure string }{
		{fmt.Sprint("-id ", freePort(t)-7000), "no initial membership"}, // the ID determines the port
		{"-id 1 -bootstrap", ""},
		{"-id 1 -bootstrap", raft.ErrNotEmpty.Error()},
	} {
		server := exec.CommandContext(ctx, program, strings.Fields(step.args)...)
		server.Dir, server.Env = dir, append(os.Environ(), "WORDS_SERVER=1")
		output, err := server.CombinedOutput()
		if (err == nil) != (step.failure == "") || !strings.Contains(string(output), step.failure) {
			t.Errorf("%s: %v: %s", step.args, err, output)
		}
	}
}

// freePort returns a port below the ephemeral ones, which no outgoing connection can take.
func freePort(t *testing.T) int {
	for i := range 1000 {
		port := 24000 + (os.Getpid()+i)%1000
		if listener, err := net.Listen("tcp", fmt.Sprint("localhost:", port)); err == nil {
			listener.Close()
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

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
