package cli

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"strings"
)

// Release is the version of this source tree. It equals the version in Cargo.toml.
const Release = "0.5.0"

// version is set by the linker: to the version of make dist, or to the commit of the checkout.
var version string

// Version returns labrun's version, followed by "+" and the commit if that is known.
func Version() string {
	switch {
	case version == "":
		return Release
	case strings.HasPrefix(version, "v"):
		return version
	}
	return Release + "+" + version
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
