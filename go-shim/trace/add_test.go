package trace

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// write writes a file of a directory, and returns its path.
func write(t *testing.T, dir, name string, b []byte) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, b, 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

// with are a trace's events, and a failure that comes last.
func with(before *Trace, text string) *Trace {
	after := *before
	last := before.Events[len(before.Events)-1].At
	after.Events = append(append([]Event{}, before.Events...), Event{Kind: Failure, Server: None, Peer: None, Text: text, At: last})
	return &after
}

func TestAddFailure(t *testing.T) {
	commit := func(seconds int) Event {
		return Event{Kind: Commit, Server: 1, Peer: None, Index: 7, At: time.Duration(seconds) * time.Second}
	}
	end := []byte{1, 0, endOfSpace}
	whole := fileOf(1e18, commit(1), commit(2), commit(2))
	died := fileOf(1e18, commit(1), Event{Kind: Failure, Server: 0, Peer: None, Text: "its own end"})
	for name, b := range map[string][]byte{
		"closed":              whole,
		"not closed":          append(bytes.Clone(whole), make([]byte, 1<<20)...),
		"torn by its end":     whole[:len(whole)-2],
		"torn in its size":    append(bytes.Clone(whole), 9),
		"torn in memory":      append(bytes.Clone(whole), 9, 0, 99, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0),
		"stopped at limit":    append(bytes.Clone(whole), end...),
		"with more behind it": append(append(bytes.Clone(whole), end...), "what no program reads"...),
		"of a node that died": died,
	} {
		t.Run(name, func(t *testing.T) {
			path := write(t, t.TempDir(), "a.trace", b)
			before, err := Read(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range []string{"panic: out of range", "a second one, which says no more"} {
				if err := AddFailure(path, text, time.Time{}); err != nil {
					t.Fatal(err)
				}
				after, err := Read(path)
				if want := with(before, "panic: out of range"); err != nil || !reflect.DeepEqual(after, want) {
					t.Fatalf("%+v, %v, want %+v", after, err, want)
				}
			}
			if err := Trim(path); err != nil {
				t.Error(err)
			}
		})
	}
}

// Of what several processes recorded it comes last, too.
func TestAddFailureToADirectory(t *testing.T) {
	for _, late := range []string{"1.trace", "2.trace"} {
		dir := t.TempDir()
		for _, name := range []string{"1.trace", "2.trace"} {
			last := time.Second
			if name == late {
				last = time.Minute
			}
			write(t, dir, name, fileOf(1e18, Event{Kind: Make, Server: 1, Peer: None, At: last}))
		}
		write(t, dir, "3.trace", nil) // killed at once
		before, err := Read(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := AddFailure(dir, "too late", time.Time{}); err != nil {
			t.Fatal(err)
		}
		if after, err := Read(dir); err != nil || !reflect.DeepEqual(after, with(before, "too late")) {
			t.Errorf("%s: %+v, %v", late, after, err)
		}
	}
}

// Who knows the recording's clock says when it was.
func TestAddFailureAt(t *testing.T) {
	for _, test := range []struct{ after, want time.Duration }{
		{time.Minute, time.Minute}, {-time.Minute, 0}, {time.Duration(2 * maxGap), 0}, // the last two are of other clocks
	} {
		path := write(t, t.TempDir(), "a.trace", fileOf(1e18, Event{Kind: Make, Peer: None}, Event{Kind: Kill, Peer: None, At: time.Second}))
		if err := AddFailure(path, "it hangs", time.Unix(0, 1e18).Add(time.Second+test.after)); err != nil {
			t.Fatal(err)
		}
		if after, err := Read(path); err != nil || after.Events[2].At != time.Second+test.want {
			t.Errorf("%v later: %+v, %v", test.after, after, err)
		}
	}
}

func TestAddFailureLeavesAlone(t *testing.T) {
	whole := fileOf(1e18, recorded()...)
	damaged := append(bytes.Clone(whole), whole[headerSize:]...)
	damaged[len(whole)+2] = 99
	text := strings.Repeat("x", 2*maxText)
	for _, test := range []struct {
		b     []byte
		bytes int64
		want  string
	}{
		{whole, int64(len(whole)) + maxText, "no room for another event"},
		{damaged, maxFile, "unknown event kind 99"},
		{nil, maxFile, "nothing was recorded"},
		{make([]byte, 1<<10), maxFile, "nothing was recorded"},
		{[]byte("notes of a student, longer than a header"), maxFile, "not a Pontoon trace"},
	} {
		path := write(t, t.TempDir(), "a.trace", test.b)
		if err := addFailure(path, text, time.Time{}, test.bytes); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %q", err, test.want)
		}
		if left, err := os.ReadFile(path); err != nil || !bytes.Equal(left, test.b) {
			t.Errorf("%s: %d bytes are left of %d, %v", test.want, len(left), len(test.b), err)
		}
	}
	path := write(t, t.TempDir(), "a.trace", whole)
	if err := addFailure(path, text, time.Time{}, int64(len(whole))+maxText+maxFixed); err != nil {
		t.Error(err)
	}
	if err := AddFailure(filepath.Join(t.TempDir(), "missing"), text, time.Time{}); err == nil {
		t.Error("no error for a missing file")
	}
}
