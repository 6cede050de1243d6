package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSpoolHoldsBackWhatFitsAndKeepsTheOrder(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		dir   string
		room  int64
		early string
	}{
		"enough room":  {dir, 11, ""},
		"full":         {dir, 7, "onetwothree"},
		"no directory": {filepath.Join(dir, "missing"), 11, "onetwothree"},
	} {
		t.Setenv("TMPDIR", c.dir)
		var output strings.Builder
		s := &spool{output: &output, room: c.room}
		for _, word := range []string{"one", "two", "three"} {
			if n, err := s.Write([]byte(word)); n != len(word) || err != nil {
				t.Fatal(name, n, err)
			}
		}
		if left, _ := os.ReadDir(dir); output.String() != c.early || len(left) > 0 {
			t.Errorf("%s: the output has %q, and the directory %v", name, output.String(), left)
		}
		if err := s.flush(); err != nil || output.String() != "onetwothree" {
			t.Errorf("%s: got %q: %v", name, output.String(), err)
		}
	}
}

func TestOutputToAFileIsNotSpooled(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "reply"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	_, err = newSpool(file).Write([]byte("one"))
	if written, _ := os.ReadFile(file.Name()); err != nil || string(written) != "one" {
		t.Errorf("the file has %q: %v", written, err)
	}
}

func TestSendReadsALongReplyToItsEndBeforeItPrints(t *testing.T) {
	value := strings.Repeat("v", valueMax)
	values := "*4\r\n" + strings.Repeat(string(text(value).resp2()), 3)
	for end, want := range map[string]string{":1\r\n": strings.Repeat(value+"\n", 3) + "1\n", "invalid\r\n": ""} {
		var output strings.Builder
		err := printReply(&output, startImitator(t, values+end), access{}, []string{"MGET"})
		if output.String() != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %d bytes: %v", end, output.Len(), err)
		}
	}
}
