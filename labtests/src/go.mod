module 6.5840

go 1.27

// Decides whether the history of the key/value clients is linearizable, which takes a search that is hard to get right.
require github.com/anishathalye/porcupine v1.0.3

// Only raft/raft.go and raft1/raft.go import Pontoon. A copy with your own Raft in their place does not need it.
require pontoon.dev/go-shim v0.0.0

replace pontoon.dev/go-shim => ../../go-shim
