module pontoon.dev/go-shim/bench/servers

go 1.26.0

require pontoon.dev/bench/servers v0.0.0

require (
	github.com/tidwall/btree v1.1.0 // indirect
	github.com/tidwall/match v1.1.1 // indirect
	github.com/tidwall/redcon v1.6.4 // indirect
)

replace pontoon.dev/bench/servers => ../../../labtests/bench/servers

replace pontoon.dev/go-shim => ../..
