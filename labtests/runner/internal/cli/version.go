package cli

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
)

// version is set by the linker: to the release, or to the commit of the checkout.
var version string

// Version returns labrun's version.
func Version() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}

// VersionCommand is labrun version.
func VersionCommand(_ context.Context, args []string) error {
	flags := flag.NewFlagSet("labrun version", flag.ContinueOnError)
	if err := Parse(flags, "usage: labrun version\n\nPrints labrun's version, the Go that built it, and its platform.\n", args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("labrun version takes no arguments, but got %q", flags.Arg(0))
	}
	_, err := fmt.Printf("labrun %s %s %s/%s\n", Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}
