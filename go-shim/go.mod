module pontoon.dev/go-shim

go 1.27

// Decodes password and PEM files. No package that a lab imports may need it.
require golang.org/x/text v0.45.0
