package model

import (
	"cmp"
	"fmt"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
	"pontoon.dev/labrun/internal/explain/phrase"
)

// Rules decide on normalized events, in which indexes count from 1 and no number is negative. Their texts
// quote events through this file, which reads the values that were recorded.

// Fields are the numbers in a request, as its sender set them.
type Fields struct {
	Index, Commit SentIndex
	LogTerm       int64
}

// SentIndex is the value of a field, and the log index that it stands for.
type SentIndex struct {
	Value int64
	index uint64
}

// String adds the index if the field counts differently than Start and applyCh.
func (s SentIndex) String() string {
	if max(s.Value, 0) == int64(s.index) {
		return fmt.Sprint(s.Value)
	}
	return fmt.Sprintf("%d (meaning index %d)", s.Value, s.index)
}

// AsSent returns the fields of the request that was sent at a position.
func (r *Run) AsSent(at int) Fields {
	sent, read := r.Decoded.Message(at-r.Begin), r.Events[at-r.Begin].Message
	return Fields{
		Index:   SentIndex{int64(sent.Index), read.Index},
		Commit:  SentIndex{int64(sent.Commit), read.Commit},
		LogTerm: int64(sent.LogTerm),
	}
}

// IndexOf returns the index that Start returned or that applyCh delivered.
func (r *Run) IndexOf(e Step) int64 { return int64(r.Trace.Events[e.Pos].Index) }

// LogFields quotes the index and the term by which a request refers to its sender's log.
func (r *Run) LogFields(k *Call) string {
	prefix := "prevLog"
	switch k.Request.Type {
	case trace.RequestVote:
		prefix = "lastLog"
	case trace.InstallSnapshot:
		prefix = "lastIncluded"
	}
	sent := r.AsSent(k.Sent)
	return fmt.Sprintf("%sIndex %v and %sTerm %d", prefix, sent.Index, prefix, sent.LogTerm)
}

// ShowedTerm says how a server showed a term at a position, such as "replied with term 3".
func (r *Run) ShowedTerm(at int, term uint64) string {
	switch e := r.Events[max(at-r.Begin, 0)]; e.Kind {
	case trace.Send:
		return fmt.Sprintf("sent %s with term %d", phrase.Request(e.Message), term)
	case trace.Reply:
		return fmt.Sprintf("replied with term %d", term)
	case trace.State:
		return fmt.Sprintf("returned term %d from GetState", term)
	case trace.Propose:
		return fmt.Sprintf("returned term %d from Start", term)
	}
	return fmt.Sprintf("was in term %d", term)
}

// ShowedLeadership says how a server acted as the leader of a term at a position.
func (r *Run) ShowedLeadership(at int, term uint64) string {
	switch r.Trace.Events[at].Kind {
	case trace.Send:
		return r.ShowedTerm(at, term)
	case trace.State:
		return fmt.Sprintf("returned term %d and true from GetState", term)
	}
	return fmt.Sprintf("became leader of term %d", term)
}

// ShowedEntry says how a server showed at a position that it had an entry, with the time.
func (r *Run) ShowedEntry(at int, entry decode.Position) string {
	format := "acknowledged index %d, of term %d (%s)"
	switch r.Trace.Events[max(at, 0)].Kind {
	case trace.Propose:
		format = "returned index %d and term %d from Start (%s)"
	case trace.Receive:
		format = "applied index %d, of term %d (%s)"
	}
	return fmt.Sprintf(format, entry.Index, entry.Term, r.When(at))
}

// SnapshotBehind says where the snapshot was made at whose index a request refers to its sender's log.
// It returns "" if there is no such snapshot.
func (c *Cluster) SnapshotBehind(k *Call) string {
	for e := range c.stepsAt(c.lookups.snapshots()[lookupKey{k.From, k.Request.Index}]) {
		switch install := c.CallAt(e, trace.Handle); {
		case e.Pos >= k.Sent:
			return c.snapshotWrites(k)
		case e.Enters("Snapshot"):
			called := fmt.Sprintf(" Snapshot(%d) had been called on server %d at %s.", e.Index, e.Server, c.When(e.Pos))
			return cmp.Or(c.snapshotWrites(k), called)
		case install.Is(trace.InstallSnapshot) && c.nameSameEntry(install, k):
			return fmt.Sprintf(" Server %d had received that index and term in server %d's InstallSnapshot (%s).%s",
				k.From, install.From, c.When(e.Pos), c.SnapshotBehind(install))
		}
	}
	return c.snapshotWrites(k)
}

func (r *Run) nameSameEntry(a, b *Call) bool {
	return a.Request.Index == b.Request.Index && r.AsSent(a.Sent).LogTerm == r.AsSent(b.Sent).LogTerm
}

// snapshotWrites describes the recorded writes of such a snapshot, or returns "". It looks past restarts, which only
// read those values back.
func (r *Run) snapshotWrites(k *Call) string {
	var taken *Write
	for at := k.Sent; at >= 0; at, _ = r.Recorded.Started(r.Group, k.From, at) {
		w := r.Value(k.From, trace.StateSnapshot, at)
		if !w.AtLeast(1) || w.Value != r.AsSent(k.Sent).Index.Value {
			break
		}
		taken = w
	}
	if taken == nil {
		return ""
	}
	text := fmt.Sprintf(" At %s, server %d had set %s = %s at %s",
		phrase.Clock(taken.At), k.From, taken.Name, taken.Text, cmp.Or(taken.Stack, "an unknown line"))
	if log := r.Value(k.From, trace.StateLogLength, taken.Before); log != nil && log.At == taken.At {
		text += fmt.Sprintf(", and %s = %s %s", log.Name, log.Text, log.Place())
	}
	return text + "."
}
