module pontoon.dev/inject

go 1.27

// labrun compiles this module into a student's tests, which must download nothing.
require pontoon.dev/go-shim v0.0.0

replace pontoon.dev/go-shim => ../../go-shim
