module pontoon.dev/inject

go 1.22

// For work on this module with an older Go: its tests need testing/synctest.
toolchain go1.25.0

// labrun compiles this module into a student's tests, which must download nothing.
require pontoon.dev/go-shim v0.0.0

replace pontoon.dev/go-shim => ../../go-shim
