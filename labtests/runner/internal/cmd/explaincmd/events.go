package explaincmd

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"pontoon.dev/go-shim/trace"
)

// eventLine is an event as -events prints it: what it does not have is left out.
type eventLine struct {
	At      float64      `json:"at_seconds"`
	Kind    string       `json:"kind"`
	Server  *int         `json:"server,omitempty"`
	Peer    *int         `json:"peer,omitempty"`
	Group   uint16       `json:"group,omitempty"`
	Role    string       `json:"role,omitempty"`
	Flag    bool         `json:"flag,omitempty"`
	Term    int64        `json:"term,omitempty"`
	Index   int64        `json:"index,omitempty"`
	LogTerm int64        `json:"log_term,omitempty"`
	Last    int64        `json:"last,omitempty"`
	Digest  string       `json:"digest,omitempty"`
	Text    string       `json:"text,omitempty"`
	Message *messageLine `json:"message,omitempty"`

	StateBytes    uint64 `json:"state_bytes,omitempty"`
	SnapshotBytes uint64 `json:"snapshot_bytes,omitempty"`
}

type messageLine struct {
	ID          uint64 `json:"id"`
	Type        string `json:"type,omitempty"`
	Method      string `json:"method,omitempty"`
	Known       bool   `json:"known,omitempty"`
	Term        int64  `json:"term,omitempty"`
	Index       int64  `json:"index,omitempty"`
	LogTerm     int64  `json:"log_term,omitempty"`
	Entries     int    `json:"entries,omitempty"`
	EntriesTerm int64  `json:"entries_term,omitempty"`
	Commit      int64  `json:"commit,omitempty"`
	OK          bool   `json:"ok,omitempty"`
	Bytes       int    `json:"bytes,omitempty"`
	Text        string `json:"text,omitempty"`
}

func writeEvents(w io.Writer, t *trace.Trace) error {
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	lines.SetEscapeHTML(false)
	for i := range t.Events {
		if err := lines.Encode(lineOf(&t.Events[i])); err != nil {
			return err
		}
	}
	return out.Flush()
}

func lineOf(e *trace.Event) eventLine {
	line := eventLine{
		At: e.At.Round(time.Nanosecond).Seconds(), Kind: e.Kind.String(), Group: e.Group, Flag: e.Flag,
		Term: int64(e.Term), Index: int64(e.Index), LogTerm: int64(e.LogTerm), Last: int64(e.Last), Text: e.Text,
	}
	if e.Server >= 0 {
		line.Server = &e.Server
	}
	if e.Peer >= 0 {
		line.Peer = &e.Peer
	}
	if e.Kind == trace.RoleChange || e.Kind == trace.Commit {
		line.Role = e.Role.String()
	}
	if e.Kind == trace.Save {
		line.StateBytes, line.SnapshotBytes, line.Last, line.LogTerm = e.Last, e.LogTerm, 0, 0
	}
	if e.Digest != 0 {
		line.Digest = fmt.Sprintf("%016x", e.Digest)
	}
	if m := e.Message; m != nil && e.Kind != trace.Send && e.Kind != trace.Reply {
		line.Message = &messageLine{ID: m.ID} // its request has the rest
	} else if m != nil {
		line.Message = &messageLine{
			ID: m.ID, Method: m.Method, Known: m.Known, Term: int64(m.Term), Index: int64(m.Index), LogTerm: int64(m.LogTerm),
			Entries: m.Entries, EntriesTerm: int64(m.EntriesTerm), Commit: int64(m.Commit), OK: m.OK, Bytes: m.Bytes, Text: m.Text,
		}
		if m.Type != trace.Other || e.Kind == trace.Send {
			line.Message.Type = m.Type.String()
		}
	}
	return line
}
