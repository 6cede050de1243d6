module pontoon.dev/go-shim

go 1.22

// For work on this module with an older Go: its tests need testing/synctest.
toolchain go1.25.0

// Decodes password and PEM files. It is the last version for Go 1.22. No package that a lab imports may need it.
require golang.org/x/text v0.22.0
