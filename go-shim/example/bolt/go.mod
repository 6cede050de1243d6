module pontoon.dev/go-shim/example/bolt

go 1.27

require (
	// The embedded database that holds the example's state.
	go.etcd.io/bbolt v1.5.1
	pontoon.dev/go-shim v0.0.0
)

require (
	golang.org/x/sys v0.47.0 // indirect
	golang.org/x/text v0.45.0 // indirect
)

replace pontoon.dev/go-shim => ../../
