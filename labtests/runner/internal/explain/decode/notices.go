package decode

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// Unchecked calls notify for each reason why some rules cannot be checked.
func (d *Decoded) Unchecked(counting Indexes, notify func(key, notice string)) {
	if len(d.rpcs) > 0 && !slices.ContainsFunc(d.Events, func(e trace.Event) bool { return IsStart(e.Kind) }) &&
		!slices.ContainsFunc(d.rpcs, func(k *rpc) bool { return d.Events[k.sent].Server != trace.None }) {
		notify("Make", "No rule of Raft was checked: labrun did not see Make being called, and needs that call to tell the servers apart. "+
			"The constructor may have any name, but must be a function of package raft that takes peers, me, persister and applyCh.")
		return
	}
	if counting.Misfit != "" {
		notify("indexes", "The values of "+counting.Misfit+" in this Raft's messages do not fit the indexes that labrun expects, so some rules about logs and commits were not checked. "+
			"Start must count from 1, and messages must use absolute log indexes that count from 1 or from 0.")
	}
	if d.termless {
		notify("reply term", "Some replies that reject an older term carry no term, so the rule higher-term was not checked for them. Set Term in every reply.")
	}
	for _, k := range d.rpcs {
		request := d.Message(k.sent)
		if !request.Known || request.Type == trace.RequestVote && preVoteFlag.MatchString(request.Text) {
			notify(request.Method, unreadNotice(request.Method, request.Type, request))
		}
		if k.replied < 0 || request.Type == trace.Other {
			continue
		}
		if reply := d.Message(k.replied); !reply.Known && !EmptyReply(reply) {
			notify("The reply to "+request.Method, unreadNotice("The reply to "+request.Method, request.Type, reply))
		}
	}
}

// unreadNotice says why a message could not be read, and what to do about it.
func unreadNotice(subject string, kind trace.Type, m *trace.Message) string {
	missing, others := m.Missing()
	rules := map[trace.Type]string{trace.AppendEntries: "rules about logs and commits", trace.RequestVote: "rules about the logs of candidates", trace.InstallSnapshot: "rules about snapshots"}[kind]
	switch termless := m.Known || !hasField(m, trace.FieldTerm); {
	case kind == trace.Other:
		rules = "rules about majorities"
	case kind == trace.RequestVote && (termless || m.Method == ""):
		rules = "rules about elections"
	case kind == trace.AppendEntries && termless:
		rules = "most rules"
	case len(missing) > 0 && others == "" && m.Entries == 0 && m.Method != "": // every field of a request was read
		return fmt.Sprintf("%s has no %s, so %s were not checked. Leader election (part A) does not need them.", subject, fieldNames(missing), rules)
	}
	return fmt.Sprintf("%s could not be read, so %s were not checked: %s", subject, rules, unreadReason(kind, m))
}

func fieldNames(fields []trace.Field) string {
	return strings.NewReplacer("[", "", "]", "", " ", ", ", string(trace.FieldEntryTerm), "the Term of a log entry").Replace(fmt.Sprint(fields))
}

var entriesField = regexp.MustCompile(`(?i)entr(y|ies)[\w.]*:`)

func unreadReason(kind trace.Type, m *trace.Message) string {
	missing, others := m.Missing()
	switch {
	case kind == trace.Other:
		name := m.Method[strings.LastIndexByte(m.Method, '.')+1:]
		return fmt.Sprintf("it was not recognised as an RPC of the paper. If it is one, pass for example -fields RequestVote=%s or -fields PreVote=%s to labrun test.", name, name)
	case m.Known:
		return fmt.Sprintf("it has a flag (%s) that may mark a pre-vote. Name the flag PreVote if it does.", m.Text)
	case len(missing) == 0 && m.Text == "":
		return "it has no fields. Add the fields of Figure 2."
	case slices.Contains(missing, trace.FieldEntries) && entriesField.MatchString(others):
		return "its entries are not a slice of structs. Give each entry a struct with a Term and a Command."
	case slices.ContainsFunc(missing, func(f trace.Field) bool { return strings.Contains(" "+others, " "+string(f)+":") }):
		return fmt.Sprintf("one of its fields (%s) has the paper's name but another type. Use integers for terms and indexes. For an outcome that is not a bool, pass for example -fields Success=Success:ValueForYes to labrun test.", others)
	case len(missing) == 0:
		return fmt.Sprintf("its fields (%s) do not match Figure 2.", m.Text)
	}
	example := make([]string, len(missing))
	for i, field := range missing {
		if example[i] = string(field) + "=YourField"; field == trace.FieldSuccess || field == trace.FieldVoteGranted {
			example[i] += ":ValueForYes"
		}
	}
	if others == "" && m.Entries == 0 { // -fields has nothing to map
		return fmt.Sprintf("labrun did not find a separate field for %s.", fieldNames(missing))
	}
	if others != "" {
		others = " among " + others
	}
	return fmt.Sprintf("labrun did not find %s%s. Use the paper's names, or pass -fields %s to labrun test.", fieldNames(missing), others, strings.Join(example, ","))
}
