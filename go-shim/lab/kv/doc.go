// Package kv is the key/value service of the labs: a state machine for package rsm, a server and a
// client. It needs only one function from the network, which sends bytes to a numbered server and
// returns the reply. That function must never repeat a request, so a service uses package rsm instead.
// The API can change in any release.
//
//	store, node, err := rsm.Start(rsm.Config{Machine: kv.NewStore(), ...})
//	server := kv.NewServer(store, 0) // pass clients' requests to its Handle
//	...
//	client := kv.NewClient(3, call)  // call sends a request to a server
//	err = client.Put(ctx, "key", "value")
//
// # Exactly once
//
// Each write is executed once, even if the client resends it. The client gives each write a serial
// number, and the servers remember the client's latest serial number and result in a record called
// a session. They reply to a duplicate with the remembered result. Reads also go through the log,
// but need no session, because repeating a read is harmless.
//
// # Goroutines
//
// The package starts no goroutines. A request is served on the goroutine that calls Handle, which
// waits until the request's log entry is applied.
package kv
