// Package phrase puts events and values into English.
package phrase

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/decode"
)

// Event describes an event without naming its server. Sent is the request that a Handle, Return, Reply or Lost
// belongs to, or nil.
func Event(e *trace.Event, sent *trace.Message) string {
	if e.Message != nil {
		return messageEvent(e, sent)
	}
	if decode.IsInternal(e.Kind) {
		return internalEvent(e)
	}
	switch e.Kind {
	case trace.Run:
		return "a run of " + e.Text
	case trace.TestStart:
		return "test " + e.Text + " begins"
	case trace.TestEnd:
		return e.Text + map[bool]string{true: " passes", false: " fails"}[e.Flag]
	case trace.Failure:
		if e.Server >= 0 {
			return "stops with an error: " + e.Text
		}
		return "the test reports: " + e.Text
	case trace.Make:
		if e.Term == 0 && e.Index == 0 && e.LogTerm == 0 && e.Last == 0 {
			return "is started"
		}
		return fmt.Sprintf("is started with term %d, a log up to index %d (term %d), snapshot up to %d",
			e.Term, e.Index, e.LogTerm, e.Last)
	case trace.Resume:
		return fmt.Sprintf("is %s in term %d, with a log up to index %d, as this file begins", e.Role, e.Term, e.Index)
	case trace.Kill:
		return "is killed"
	case trace.Name:
		return fmt.Sprintf("is %x", e.Digest)
	case trace.Link:
		if e.Flag {
			return fmt.Sprintf("is connected to %d", e.Peer)
		}
		return fmt.Sprintf("is disconnected from %d", e.Peer)
	case trace.Propose:
		if !e.Flag {
			return "Start: not the leader"
		}
		return fmt.Sprintf("Start(%s): index %d in term %d", e.Text, int64(e.Index), int64(e.Term))
	case trace.State:
		if e.Flag {
			return fmt.Sprintf("GetState: leader of term %d", e.Term)
		}
		return fmt.Sprintf("GetState: term %d, not the leader", int64(e.Term))
	case trace.Receive:
		if e.Flag && e.Index == 0 {
			return strings.TrimSpace("applyCh: a snapshot " + e.Text)
		}
		if e.Flag {
			return strings.TrimSpace(fmt.Sprintf("applyCh: a snapshot up to index %d %s", int64(e.Index), e.Text))
		}
		return fmt.Sprintf("applyCh: index %d, %s", int64(e.Index), Command(e))
	case trace.LateReceive:
		return fmt.Sprintf("applyCh of its killed instance: index %d", e.Index)
	case trace.Invoke:
		op, _ := e.Operation()
		return fmt.Sprintf("operation %d begins: %s", e.Last, Operation(&op))
	case trace.Result:
		return fmt.Sprintf("operation %d returns", e.Last)
	case trace.Enter:
		return MethodCall(e) + " is called"
	case trace.Leave:
		return e.Text + " returns"
	case trace.Save:
		if !e.Flag {
			return fmt.Sprintf("persists %d bytes of state", e.Last)
		}
		return fmt.Sprintf("persists %d bytes of state and %d of snapshot", e.Last, e.LogTerm)
	}
	return fmt.Sprintf("event %d", e.Kind)
}

// MethodCall is a call of a Raft's method: "Snapshot(9)".
func MethodCall(e *trace.Event) string {
	if e.Index > 0 {
		return fmt.Sprintf("%s(%d)", e.Text, e.Index)
	}
	return e.Text
}

func internalEvent(e *trace.Event) string {
	switch e.Kind {
	case trace.Member:
		return fmt.Sprintf("knows server %d as %s", e.Peer, MemberFlags(e.Last))
	case trace.Alive:
		return fmt.Sprintf("runs, %s in term %d", e.Role, e.Term)
	case trace.Timeout:
		return fmt.Sprintf("election timeout in term %d", e.Term)
	case trace.TimerReset:
		if e.Peer >= 0 && e.Peer != e.Server {
			return fmt.Sprintf("resets its election timer because of %d", e.Peer)
		}
		return "resets its election timer"
	case trace.RoleChange:
		return fmt.Sprintf("is %s in term %d", e.Role, e.Term)
	case trace.Vote:
		if e.Peer == e.Server {
			return fmt.Sprintf("votes for itself in term %d", e.Term)
		}
		return fmt.Sprintf("votes for %d in term %d (lastLogIndex %d, lastLogTerm %d)",
			e.Peer, e.Term, e.Index, e.LogTerm)
	case trace.Append:
		if e.Peer == e.Server {
			return fmt.Sprintf("appends %s of its own term %d", Span(e.Index, e.Last), e.LogTerm)
		}
		return fmt.Sprintf("appends %s (term %d) from %d", Span(e.Index, e.Last), e.LogTerm, e.Peer)
	case trace.Truncate:
		return fmt.Sprintf("truncates %s (term %d) because of %d", Span(e.Index, e.Last), e.LogTerm, e.Peer)
	case trace.Persist:
		vote := ""
		if e.Peer >= 0 {
			vote = fmt.Sprintf(", its vote for %d", e.Peer)
		}
		return fmt.Sprintf("persists term %d%s, log up to %d (term %d)", e.Term, vote, e.Index, e.LogTerm)
	case trace.Commit:
		if e.Role == trace.Leader {
			return fmt.Sprintf("commits up to %d (term %d) by counting replicas", e.Index, e.LogTerm)
		}
		return fmt.Sprintf("commits up to %d (term %d) from leaderCommit", e.Index, e.LogTerm)
	case trace.Apply:
		return fmt.Sprintf("applies %d (term %d)", e.Index, e.LogTerm)
	case trace.Snapshot:
		return fmt.Sprintf("takes a snapshot up to %d (term %d)", e.Index, e.LogTerm)
	case trace.Install:
		return fmt.Sprintf("installs %d's snapshot up to %d (term %d)", e.Peer, e.Index, e.LogTerm)
	}
	return fmt.Sprintf("event %d", e.Kind)
}

func Span(first, last uint64) string {
	if last <= first {
		return fmt.Sprintf("index %d", first)
	}
	return fmt.Sprintf("indexes %d to %d", first, last)
}

func messageEvent(e *trace.Event, sent *trace.Message) string {
	name, term := "a request", ""
	if sent != nil {
		name, term = RequestName(sent), strings.TrimSuffix(fmt.Sprintf(" of term %d", sent.Term), " of term 0")
	}
	switch e.Kind {
	case trace.Send:
		return fmt.Sprintf("to %d: %s", e.Peer, RequestFields(e.Message))
	case trace.Handle:
		return fmt.Sprintf("begins to handle %s from %s", name, sender(e))
	case trace.Reply:
		return fmt.Sprintf("replies to %s's %s: %s",
			sender(e), strings.TrimPrefix(name, "a "), replyFields(e.Message, sent))
	case trace.Return:
		if e.Flag {
			return fmt.Sprintf("receives %d's reply to %s", e.Peer, name+term)
		}
		return fmt.Sprintf("gets no reply from %d to %s", e.Peer, name+term)
	}
	what := name + " to " + fmt.Sprint(e.Peer)
	if e.Flag {
		what = fmt.Sprintf("%d's reply to %s", e.Peer, name)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s is lost: %s", what, e.Text), ": ")
}

// sender names the sender of a request.
func sender(e *trace.Event) string {
	if e.Server < 0 {
		return "a client"
	}
	return strconv.Itoa(e.Server)
}

func RequestName(m *trace.Message) string {
	switch {
	case m.Type == trace.AppendEntries && m.Known && m.Entries == 0:
		return "heartbeat"
	case m.Type != trace.Other:
		return m.Type.String()
	case m.Method != "":
		return m.Method
	}
	return "request"
}

func RequestFields(m *trace.Message) string {
	name := RequestName(m)
	if !m.Known && m.Term > 0 && !decode.IsExtension(m) {
		name += fmt.Sprintf(", term %d,", m.Term)
	}
	if !m.Known {
		return strings.TrimSpace(name + " " + m.Text)
	}
	switch m.Type {
	case trace.RequestVote, trace.PreVote:
		return fmt.Sprintf("%s, term %d, lastLogIndex %d, lastLogTerm %d",
			name, m.Term, int64(m.Index), int64(m.LogTerm))
	case trace.InstallSnapshot:
		return fmt.Sprintf("%s, term %d, lastIncludedIndex %d, lastIncludedTerm %d",
			name, m.Term, int64(m.Index), int64(m.LogTerm))
	case trace.AppendEntries:
		entries := ""
		if m.Entries > 0 {
			entries = fmt.Sprintf(", %s (last term %d)", Span(m.Index+1, decode.LastCovered(m)), int64(m.EntriesTerm))
		}
		return fmt.Sprintf("%s, term %d, prevLogIndex %d, prevLogTerm %d%s, leaderCommit %d",
			name, m.Term, int64(m.Index), int64(m.LogTerm), entries, int64(m.Commit))
	}
	return name
}

func replyFields(m, sent *trace.Message) string {
	if !m.Known {
		if m.Text == "" {
			return "unknown"
		}
		if m.Term > 0 && (sent == nil || !decode.IsExtension(sent)) {
			return fmt.Sprintf("term %d, %s", m.Term, m.Text)
		}
		return m.Text
	}
	answer := "rejected"
	switch {
	case m.OK:
		answer = "accepted"
	case sent != nil && sent.Type == trace.InstallSnapshot:
		answer = "received"
	}
	if m.OK && m.Index > 0 {
		answer += fmt.Sprintf(", up to %d", m.Index)
	}
	return fmt.Sprintf("%s, term %d", answer, int64(m.Term))
}

// MemberFlags names a set of membership flags.
func MemberFlags(flags uint64) string {
	var words []string
	for i, word := range []string{"a voter", "an outgoing voter", "a learner", "a learner when the change ends", "removed"} {
		if flags&(1<<i) != 0 {
			words = append(words, word)
		}
	}
	return cmp.Or(strings.Join(words, " and "), "not a member")
}

func Command(e *trace.Event) string { return cmp.Or(e.Text, "a command") }

// Request is RequestName with an article.
func Request(m *trace.Message) string {
	if name := RequestName(m); strings.ContainsAny(name[:1], "AI") {
		return "an " + name
	}
	return "a " + RequestName(m)
}
