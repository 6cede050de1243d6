// Package reserved lets package rsm reserve a node for its own commands. An RSM would misread any other command,
// and package raft cannot import rsm to recognize one.
package reserved

import (
	"context"
	"reflect"
)

// Mark is the type of the first field of an FSM that takes only the commands of its own package.
type Mark struct{}

// IsMarked reports whether fsm points to a struct with a Mark. A type that embeds that struct is not marked,
// because its own Apply may handle other commands.
func IsMarked(fsm any) bool {
	pointer := reflect.TypeOf(fsm)
	if pointer.Kind() != reflect.Pointer || pointer.Elem().Kind() != reflect.Struct {
		return false
	}
	fields := pointer.Elem()
	return fields.NumField() > 0 && fields.Field(0).Type == reflect.TypeFor[Mark]()
}

// Allow returns the context for a command that a marked FSM understands. knowsIdentity is false if the proposer
// believes that the node has no identity.
func Allow(ctx context.Context, knowsIdentity bool) context.Context {
	return context.WithValue(ctx, Mark{}, knowsIdentity)
}

// Lookup reports whether a context comes from Allow, and returns the argument of that call.
func Lookup(ctx context.Context) (knowsIdentity, isAllowed bool) {
	knowsIdentity, isAllowed = ctx.Value(Mark{}).(bool)
	return knowsIdentity, isAllowed
}
