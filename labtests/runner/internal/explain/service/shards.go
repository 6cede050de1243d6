package service

import (
	"fmt"
	"regexp"
	"strings"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/labrun/internal/explain/finding"
	"pontoon.dev/labrun/internal/explain/model"
)

var shardUnserved = finding.Rule{
	ID: "shard-unserved", Title: "A group kept rejecting a key of its own shard", Section: "§8", Read: finding.PageServices,
	Says:  "A group serves every shard that the latest configuration assigns to it, once it has the shard's data.",
	Check: "Does the group reach the latest configuration? Is the shard marked as ready when its data has arrived?",
}

var (
	// assignment matches a configuration of the labs up to 2024, which have ten shards.
	assignment = regexp.MustCompile(`Shards:\[((?:\d+ ){9}\d+)\]`)
	rejection  = regexp.MustCompile(`:Err|(?i:(success|ok):false)`)
	configText = regexp.MustCompile(`(?i)conf|cfg|Shards:`)
)

// findUnservedShard finds a clerk's request that the shard's owner rejects for a long time, until the failure.
func findUnservedShard(r *model.Run, calls []*serviceCall) (finding.Finding, bool) {
	var owners []string
	var row []*serviceCall // rejections of one key by one group, since the last success
	served := map[string]*serviceCall{}
	names, rowKey := groupNames(r), ""
	for _, k := range calls {
		key, keyed := lookup(k.fields, keyName)
		if key = strings.Trim(key, `",`); !keyed || key == "" {
			if m := assignment.FindStringSubmatch(k.reply); m != nil && strings.Trim(m[1], "0 ") != "" && r.Trace.Events[k.sent].Server == trace.None && asksLatest(k) {
				owners = strings.Fields(m[1])
			}
			continue
		}
		switch {
		case k.replied == 0 || noVerdict.MatchString(k.reply):
		case !rejection.MatchString(k.reply) || strings.Contains(k.reply, "NoKey"):
			served[key], row = k, nil
		case owners == nil || owners[key[0]%tenShards] != names[k.Group]:
		case len(row) == 0 || key == rowKey && k.Group == row[0].Group:
			row, rowKey = append(row, k), key
		case r.Trace.Events[k.sent].At-r.Trace.Events[row[len(row)-1].sent].At > model.MaxElectionTime:
			row, rowKey = []*serviceCall{k}, key
		}
	}
	if len(row) < model.MaxRejections {
		return finding.Finding{}, false
	}
	first, last := row[0], row[len(row)-1]
	if r.Trace.Events[last.sent].At-r.Trace.Events[first.sent].At < model.TestWait/2 || r.Trace.Events[r.FailedAt].At-r.Trace.Events[last.sent].At > model.MaxElectionTime {
		return finding.Finding{}, false
	}
	f := last.finding(shardUnserved, last.replied, "The controller assigns shard %d, with key %q, to group %s. That group rejected the key %d times, from %s until the test ended. Its last reply was %s.",
		rowKey[0]%tenShards, rowKey, names[first.Group], len(row), r.When(first.replied), last.reply)
	whyUnserved(r, &f, served[rowKey], names)
	return f, true
}

// asksLatest reports whether a query is for the controller's latest configuration.
func asksLatest(k *serviceCall) bool { return strings.Contains(k.text, "Num:-1") }

// whyUnserved adds to f what the group's log and the other groups show. Served is the
// last successful request for the key, or nil.
func whyUnserved(r *model.Run, f *finding.Finding, served *serviceCall, names map[uint16]string) {
	applied, configured, running := false, false, map[uint16]int{}
	for at := r.Begin; at < f.At; at++ {
		switch e := &r.Trace.Events[at]; {
		case e.Kind == trace.Make && !e.Flag:
			running[e.Group]++
		case e.Kind == trace.Kill:
			running[e.Group]--
		case e.Kind == trace.Receive && e.Group == f.Group && !configured:
			_, keyed := lookup(fieldsOf(e.Text), keyName)
			applied, configured = true, !keyed || configText.MatchString(e.Text)
		}
	}
	if applied && !configured {
		f.Because += " Its log has no entry with a configuration."
		f.Rule.Title = "A group never applied a configuration"
		f.Rule.Check = "Does the leader put every new configuration into the log, also the first one, and one that brings no shard from another group?"
		return
	}
	for group := range uint16(len(names)) {
		if served != nil && served.Group == f.Group && group != f.Group && running[group] == 0 {
			f.Because += fmt.Sprintf(" It had served that key before (%s), and no other group has since. All servers of group %s were down.", r.When(served.replied), names[group])
			f.Rule.Title = "A group stopped serving its own shard while it waited for another group"
			f.Rule.Check = "During a configuration change, does the group keep serving the shards that do not move? Decide that for each shard, not for the whole group."
			return
		}
	}
}

func groupNames(r *model.Run) map[uint16]string {
	names := map[uint16]string{}
	for at := r.Begin; at < r.FailedAt; at++ {
		if e := &r.Trace.Events[at]; e.Kind == trace.Group {
			names[e.Group] = e.Text
		}
	}
	return names
}

// tenShards is the number of shards in the labs up to 2024. A key's first byte selects its shard.
const tenShards = 10

// secondInstall explains a lost write by an entry that installs its shard again for the same
// configuration, after the reading group had the write. It needs commands with a shard and a
// configuration number.
func (h *history) secondInstall(f *finding.Finding, a anomaly, write logEntry) (string, bool) {
	type transfer struct {
		kind   string
		config int
	}
	if a.read.key == "" {
		return "", false
	}
	shard, first, has := int(a.read.key[0])%tenShards, map[transfer]model.Step{}, false
	applied := uint64(0)
	for at := h.Begin; at < a.read.replied; at++ {
		e := &h.Trace.Events[at]
		if e.Kind != trace.Receive || e.Flag || e.Group != a.read.Group || e.Index <= applied {
			continue
		}
		applied, has = e.Index, has || at == write.Pos
		fields := fieldsOf(e.Text)
		is := transfer{selected(fields, kindName), numberIn(fields, configName)}
		if _, keyed := lookup(fields, keyName); keyed || numberIn(fields, shardName) != shard || is.config < 0 {
			continue
		}
		before, carries := first[is], containsValue(e.Text, a.write)
		switch {
		case before.Event == nil && strings.Contains(e.Text, "map["):
			first[is], has = model.Step{Pos: at, Event: e}, has || carries
		case before.Event != nil && has && !carries && !strings.Contains(e.Text, "…") && (before.Pos < write.Pos || containsValue(before.Text, a.write)):
			f.Context = append(f.Context, before.Pos, at)
			f.Rule.Title = "A shard that arrived a second time probably overwrote newer data"
			f.Rule.Check = "Does the applier ignore a shard that it has already installed for this configuration? Is that fact in the snapshot?"
			return fmt.Sprintf(" Group %s installed shard %d for configuration %d at index %d. Index %d has that shard a second time, without the write.",
				h.names[e.Group], shard, is.config, before.Index, e.Index), true
		}
	}
	return "", false
}
