// Package inorder lets a transport give requests to a node in the order of their arrival, although
// each call of Handle waits for storage in a goroutine of its own.
package inorder

// Handle is set by package raft. If peer is a *raft.Node, it is that node's Handle method, which
// also calls admitted, at least once, as soon as a later request cannot overtake this one.
// Otherwise it does nothing and isNode is false.
//
// It is not a method, because a type that embeds a node to wrap its Handle would inherit that.
var Handle = func(peer any, request []byte, admitted func()) (reply []byte, isNode bool, err error) {
	return nil, false, nil
}
