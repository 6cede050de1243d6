module pontoon.dev/go-shim/internal/test/operatorsearch

go 1.27

require (
	// Generates the plans and shrinks the ones that fail.
	pgregory.net/rapid v1.3.0
	pontoon.dev/go-shim v0.0.0
)

require golang.org/x/text v0.45.0 // indirect

replace pontoon.dev/go-shim => ../../../
