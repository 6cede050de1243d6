package hook

import (
	"reflect"

	"pontoon.dev/go-shim/trace"
	"pontoon.dev/inject/lines"
)

// Receive records that a command or a snapshot was received from a server's applyCh, the channel on
// which a lab's Raft delivers what is committed. The second argument is the received ApplyMsg.
func Receive(applyCh, message any) { global.receive(applyCh, message) }

func (c *cluster) receive(applyCh, message any) {
	channel := reflect.ValueOf(applyCh)
	if c.rec == nil || channel.Kind() != reflect.Chan {
		return
	}
	e, ok := received(reflect.ValueOf(message))
	if !ok {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if life := c.channels[channel.Pointer()]; life != nil {
		if e.Server, e.Group = life.server, life.group; !life.current() {
			e.Kind = trace.LateReceive
		}
		life.lines.Runs()
		c.retries.record(c.rec, e, lines.Delivery(applyCh, &e)...)
	}
}

// received reads the ApplyMsg of any year. It returns false if the message holds
// neither a command nor a snapshot.
func received(message reflect.Value) (trace.Event, bool) {
	e := trace.Event{Kind: trace.Receive, Peer: trace.None}
	if message.Kind() != reflect.Struct {
		return e, false
	}
	set := func(name string) bool {
		f := message.FieldByName(name)
		return f.Kind() == reflect.Bool && f.Bool()
	}
	index, command := "CommandIndex", set("CommandValid")
	switch {
	case !message.FieldByName("CommandValid").IsValid(): // 2017
		e.Flag, index = set("UseSnapshot"), "Index"
	case set("SnapshotValid"):
		e.Flag, index = true, "SnapshotIndex"
	case !message.FieldByName("SnapshotValid").IsValid() && isOwnSnapshot(message, command):
		e.Flag = true
		return e, true
	}
	if f := message.FieldByName(index); f.CanInt() {
		e.Index = uint64(f.Int())
	} else if f.CanUint() {
		e.Index = f.Uint()
	}
	command = command || index == "Index" && e.Index != 0 // a closed channel yields 0
	if f := message.FieldByName("Snapshot"); e.Flag && f.Kind() == reflect.Slice && f.Len() == 0 {
		e.Text = trace.NoData
	}
	if f := message.FieldByName("Command"); command && !e.Flag && f.IsValid() && f.CanInterface() {
		what := commandOf(f.Interface())
		e.Text, e.Digest = what.text, what.digest
	}
	return e, command || e.Flag
}

// isOwnSnapshot reports whether an ApplyMsg of 2018 or 2020 holds a snapshot. Those
// years have no fields for one, so each Raft adds its own or uses Command.
func isOwnSnapshot(message reflect.Value, commandValid bool) bool {
	for i := range message.NumField() {
		field, v := message.Type().Field(i), message.Field(i)
		if v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		if !v.IsValid() || v.IsZero() {
			continue
		}
		bytes := leaf{typ: v.Type()}.isBytes() && v.Len() > 0
		switch {
		case v.Kind() == reflect.Bool && nameOf(field.Name).has("snap") && nameOf(field.Name).has("is", "use", "valid", "install", "flag"),
			v.Kind() == reflect.Bool && nameOf(field.Name).is("snapshot"),
			bytes && !commandValid,
			!commandValid && v.Kind() != reflect.Bool && !v.CanInt() && (nameOf(field.Name).has("snap") || nameOf(pointee(v.Type()).Name()).has("snap")):
			return true
		}
	}
	return false
}
