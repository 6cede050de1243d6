// Command verify loads a library and prints why it does not implement include/pontoon_lab.h.
// labrun, which is built without cgo, runs it before any test.
package main

import (
	"fmt"
	"os"

	"pontoon.dev/inject/internal/pluginabi"
)

func main() {
	if err := pluginabi.Open(os.Args[1], false); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}
