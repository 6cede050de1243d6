package lines

import (
	"fmt"
	"reflect"

	"pontoon.dev/go-shim/trace"
)

// configs is what the clerks of the shard controller have returned.
var configs struct {
	byNumber map[int64]*node
	highest  int64
	wrong    bool
}

// Querying returns the highest number of a configuration that the shard controller has returned so far.
// The labrun tool inserts a call at the start of the Query method of the controller's clerk.
func Querying() int64 {
	if !on {
		return 0
	}
	return configs.highest
}

// Queried records the first result of Query that contradicts its argument or an earlier result. Pass what
// [Querying] returned when the call began, the requested number, and the configuration.
func Queried(known int64, number, config any) {
	g := current()
	if g == nil || configs.wrong {
		return
	}
	asked, v := reflect.ValueOf(number), reflect.Indirect(reflect.ValueOf(config))
	if !asked.CanInt() || v.Kind() != reflect.Struct || !v.FieldByName("Num").CanInt() {
		return
	}
	want, got, tree, text := asked.Int(), v.FieldByName("Num").Int(), new(walker).walk(v, 0), ""
	if configs.byNumber == nil {
		configs.byNumber = map[int64]*node{}
	}
	switch earlier := configs.byNumber[got]; {
	case tree.hash == 0: // some clerks return an empty configuration when they give up
	case want >= 0 && got > want:
		text = fmt.Sprintf("Query(%d) returned configuration %d.", want, got)
	case got < known && (want < 0 || want > got):
		text = fmt.Sprintf("Query(%d) returned configuration %d, although an earlier Query had returned configuration %d.", want, got, known)
	case earlier == nil:
		configs.byNumber[got], configs.highest = tree, max(configs.highest, got)
	case earlier.hash != tree.hash:
		if d, found := compare("Config", tree, earlier, false); found {
			text = fmt.Sprintf("Query(%d) returned configuration %d with %s = %s. An earlier Query had returned that configuration with %s.", want, got, d.path, d.one, d.other)
		}
	}
	if text != "" {
		l := g.line(trace.LineConfig, callers().text)
		l.Text, configs.wrong = text, true
		record(l)
	}
}
