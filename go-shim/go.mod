module pontoon.dev/go-shim

go 1.22

// For work on this module with an older Go: its tests need testing/synctest.
toolchain go1.25.0
