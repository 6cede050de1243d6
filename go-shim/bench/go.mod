module pontoon.dev/go-shim/bench

go 1.25.0
