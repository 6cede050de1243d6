package trace

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// FieldsEnv names the environment variable that holds a FieldMap, in the form that
// ParseFieldMap accepts.
const FieldsEnv = "PONTOON_TRACE_FIELDS"

// Field is a field of an RPC, named as in Figures 2 and 13 of the Raft paper.
type Field string

// The RPC fields of the Raft paper whose values a [Message] can hold.
const (
	FieldTerm              Field = "Term"
	FieldPrevLogIndex      Field = "PrevLogIndex"
	FieldPrevLogTerm       Field = "PrevLogTerm"
	FieldEntries           Field = "Entries"
	FieldEntryTerm         Field = "EntryTerm" // the term of a log entry
	FieldLeaderCommit      Field = "LeaderCommit"
	FieldSuccess           Field = "Success"
	FieldLastLogIndex      Field = "LastLogIndex"
	FieldLastLogTerm       Field = "LastLogTerm"
	FieldVoteGranted       Field = "VoteGranted"
	FieldLastIncludedIndex Field = "LastIncludedIndex"
	FieldLastIncludedTerm  Field = "LastIncludedTerm"
)

var allFields = []Field{
	FieldTerm, FieldPrevLogIndex, FieldPrevLogTerm, FieldEntries, FieldEntryTerm, FieldLeaderCommit, FieldSuccess,
	FieldLastLogIndex, FieldLastLogTerm, FieldVoteGranted, FieldLastIncludedIndex, FieldLastIncludedTerm,
}

var rpcNames = map[string]Type{"AppendEntries": AppendEntries, "RequestVote": RequestVote, "InstallSnapshot": InstallSnapshot, "PreVote": PreVote}

// Number returns a pointer to the field of m that holds the paper's RPC field f, such as &m.Index
// for FieldPrevLogIndex. It returns nil if f is not a term or an index.
func (m *Message) Number(f Field) *uint64 {
	switch f {
	case FieldTerm:
		return &m.Term
	case FieldPrevLogIndex, FieldLastLogIndex, FieldLastIncludedIndex:
		return &m.Index
	case FieldPrevLogTerm, FieldLastLogTerm, FieldLastIncludedTerm:
		return &m.LogTerm
	case FieldEntryTerm:
		return &m.EntriesTerm
	case FieldLeaderCommit:
		return &m.Commit
	}
	return nil
}

const missingMark = "(not found: "

// SetMissing marks m as only partly decoded: the listed RPC fields were not found in the original
// message, and all others are valid. It sets m.Known to false, and appends the names of the missing
// fields to m.Text.
func (m *Message) SetMissing(missing []Field) {
	names := make([]string, len(missing))
	for i, f := range missing {
		names[i] = string(f)
	}
	m.Known, m.Text = false, strings.TrimSpace(m.Text+" "+missingMark+strings.Join(names, ", ")+")")
}

// Missing undoes the encoding of [Message.SetMissing], which appends a list of the RPC fields that
// could not be decoded to m.Text. It returns that list and the rest of m.Text. If SetMissing was
// not called for m, the list is empty.
func (m *Message) Missing() (missing []Field, text string) {
	at := strings.LastIndex(m.Text, missingMark)
	if m.Known || at < 0 {
		return nil, m.Text
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(m.Text[at+len(missingMark):], ")"), ", ") {
		if !slices.Contains(allFields, Field(name)) {
			return nil, m.Text
		}
		missing = append(missing, Field(name))
	}
	return missing, strings.TrimSpace(m.Text[:at])
}

// FieldMap tells the tracer which of a Raft implementation's RPC methods and struct fields
// correspond to the RPCs and fields of the Raft paper.
type FieldMap struct {
	// Methods maps the implementation's name for an RPC method to the RPC's type. The name has no
	// service prefix: "Elect", not "Raft.Elect".
	Methods map[string]Type
	Fields  []MappedField
}

// MappedField maps one RPC field of the Raft paper to a struct field of a Raft implementation. It
// is an element of a [FieldMap].
type MappedField struct {
	Field Field
	// Path is the name of the field in the implementation's RPC struct. A nested field is written
	// as Outer.Inner.
	Path string
	// Value is for an implementation that reports FieldSuccess or FieldVoteGranted with something
	// other than a bool. It is the value that means yes, such as "0" for a status code. If Value is
	// empty, the struct field is a bool, and true means yes.
	Value string
}

// ParseFieldMap parses comma-separated pairs of the form PaperName=YourName. Each pair maps an RPC
// or an RPC field of the Raft paper to its name in an implementation, as in
// "PrevLogIndex=PrevIdx,RequestVote=AskVote". The same PaperName may appear more than once.
//
// If the paper's field Success or VoteGranted is not a bool in the implementation, add the value
// that means yes after a colon. For example, "Success=Status:0" says that a Status of 0 is a
// success.
func ParseFieldMap(text string) (FieldMap, error) {
	m := FieldMap{Methods: map[string]Type{}}
	for _, pair := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		key, own, _ := strings.Cut(strings.TrimSpace(pair), "=")
		path, value, valued := strings.Cut(own, ":")
		rpc, isRPC := rpcNames[key]
		field := Field(key)
		switch {
		case slices.ContainsFunc(strings.Split(path, "."), notIdentifier):
			return FieldMap{}, fmt.Errorf("%q is not of the form PaperName=YourName, such as PrevLogIndex=Before", pair)
		case !isRPC && !slices.Contains(allFields, field):
			return FieldMap{}, fmt.Errorf("%q: the name on the left must be AppendEntries, RequestVote, InstallSnapshot, PreVote or one of %v", pair, allFields)
		case valued && (value == "" || field != FieldSuccess && field != FieldVoteGranted):
			return FieldMap{}, fmt.Errorf("%q: only Success and VoteGranted take a value, such as Success=Status:0", pair)
		case isRPC:
			m.Methods[path[strings.LastIndexByte(path, '.')+1:]] = rpc
		default:
			m.Fields = append(m.Fields, MappedField{field, path, value})
		}
	}
	return m, nil
}

func notIdentifier(name string) bool {
	return name == "" || strings.ContainsFunc(name, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}
