// Package cli is what labrun's commands have in common: how they read their
// flags and end, and where they put what they make.
package cli

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

var (
	// ErrSaid means that the user has been told what is wrong.
	ErrSaid = errors.New("the user has been told")
	// ErrFailed means that what a command tried has failed, and that it has said so.
	ErrFailed = errors.New("a test failed")
)

// Parse reads a command's flags. The error is flag.ErrHelp if the user asked for
// help, and has it now, or ErrSaid. help, if any, stands above the flags.
func Parse(flags *flag.FlagSet, help string, args []string) error {
	flags.Usage = func() {} // a mistake is one sentence, and not below it all flags
	err := flags.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(flags.Output(), cmp.Or(help, "Usage of "+flags.Name()+":\n"))
		flags.PrintDefaults()
	case err != nil:
		fmt.Fprintf(flags.Output(), "%s -h lists the flags.\n", flags.Name())
		return ErrSaid
	}
	return err
}

// ParseMixed is Parse for a command whose arguments may stand before, between and
// after its flags. It returns those arguments.
func ParseMixed(flags *flag.FlagSet, help string, args []string) (positional []string, err error) {
	for ; ; args = flags.Args()[1:] {
		if err := Parse(flags, help, args); err != nil || flags.NArg() == 0 {
			return positional, err
		}
		positional = append(positional, flags.Arg(0))
	}
}

// TempDir is the real path of the directory for temporary files.
func TempDir() (string, error) {
	dir, err := filepath.Abs(os.TempDir())
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", fmt.Errorf("the directory for temporary files is not usable: %w; set TMPDIR to one that is", err)
	}
	return dir, nil
}

// WorkDir makes a directory for what a command makes, and returns its real path.
// The caller removes it.
func WorkDir(command string) (string, error) {
	temp, err := TempDir()
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(temp, "labrun-"+command+"-")
}
