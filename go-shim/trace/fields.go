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

// The fields that a Message records.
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

// Number returns where m stores an integer field, or nil if f is not an integer.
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

// SetMissing marks m as partly read: every field except the missing ones is valid. It
// appends their names to Text.
func (m *Message) SetMissing(missing []Field) {
	names := make([]string, len(missing))
	for i, f := range missing {
		names[i] = string(f)
	}
	m.Known, m.Text = false, strings.TrimSpace(m.Text+" "+missingMark+strings.Join(names, ", ")+")")
}

// Missing returns the fields that were passed to SetMissing, and Text without them.
// It returns no fields if m is Known or was not read at all.
func (m *Message) Missing() (missing []Field, text string) {
	at := strings.LastIndex(m.Text, missingMark)
	if m.Known || at < 0 {
		return nil, m.Text
	}
	for _, name := range strings.Split(strings.TrimSuffix(m.Text[at+len(missingMark):], ")"), ", ") {
		if !slices.Contains(allFields, Field(name)) {
			return nil, m.Text
		}
		missing = append(missing, Field(name))
	}
	return missing, strings.TrimSpace(m.Text[:at])
}

// FieldMap maps a Raft's own names for RPCs and fields to the paper's.
type FieldMap struct {
	Methods map[string]Type // by method name, without the service
	Fields  []MappedField
}

// MappedField is one field of a FieldMap.
type MappedField struct {
	Field Field
	Path  string // the struct field; a nested one is written Outer.Inner
	Value string // for Success and VoteGranted, the value that means yes; empty for true
}

// ParseFieldMap parses comma-separated pairs such as
// "PrevLogIndex=Before,Success=Status:0,RequestVote=Elect". A name may appear on the
// left more than once.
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
