// Package kv is a replicated key/value service: a state machine for package rsm, a server and a
// client. It needs only one function from the network, which sends bytes to a numbered server and
// returns the reply.
//
//	store, node, err := rsm.Start(rsm.Config{Machine: kv.NewStore(), ...})
//	server := kv.NewServer(store, 0) // pass clients' requests to its Handle
//	...
//	client := kv.NewClient(3, call)  // call sends a request to a server
//	err = client.Put(ctx, "key", "value")
//
// # Exactly once
//
// A client opens a session with its first write. It retries each write with the same serial number
// until it gets the result, so the write is executed once and its result is exact. Reads go through
// the log too, but outside of the session: each attempt is a new read.
//
// # Goroutines
//
// The package starts none. A request is served on the goroutine that calls Handle, which waits
// until the entry is applied.
package kv
