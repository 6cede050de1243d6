package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"

	"pontoon.dev/labrun/internal/gotool"
)

// ExitUsage is the exit code when nothing ran because of the arguments, the checkout or a tool.
const ExitUsage = 2

// NotCompiling is part of the line that labrun test prints above compiler errors.
const NotCompiling = " does not compile "

// OrInterrupted returns the signal that ended ctx in place of err. A signal can make any step of a command fail,
// each with its own error. A verdict stays, because a command can outlive a signal that is meant for a debugger.
func OrInterrupted(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, ErrFailed) || ctx.Err() == nil {
		return err
	}
	return context.Cause(ctx)
}

// Report prints err unless the command has already done so, and returns the exit
// code. If go ran the tests, that is go's exit code.
func Report(err error) int {
	var interrupted gotool.Interrupted
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
		return 0
	case errors.Is(err, ErrSaid):
		return ExitUsage
	case errors.Is(err, ErrFailed):
		return 1
	case errors.As(err, &interrupted):
		fmt.Fprintln(os.Stderr, "labrun:", err)
		return 128 + int(interrupted.Signal)
	}
	if exit, ok := err.(*exec.ExitError); ok {
		return exit.ExitCode()
	}
	fmt.Fprintln(os.Stderr, "labrun:", err)
	return ExitUsage
}
