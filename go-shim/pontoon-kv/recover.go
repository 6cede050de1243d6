package main

import (
	"flag"
	"fmt"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

const nextSteps = "Start it, and start the others with empty directories."

// recoverCommand is "pontoon-kv recover".
func recoverCommand(args []string) error {
	o, flags := &options{}, flag.NewFlagSet("recover", flag.ExitOnError)
	flags.Uint64Var(&o.id, "id", 0, "the server's ID, if the file DIR/id is lost")
	flags.StringVar(&o.address, "address", "", "where other servers and clients will reach it: LISTEN,CLIENTS (default: where it starts next)")
	args, err := parseCommand(flags, "[-id ID] [-address LISTEN,CLIENTS] DIR", 1, 1, args)
	if err != nil {
		return err
	}
	if o.data = datadir.Dir(args[0]); o.address != "" {
		if o.address, err = address.Reachable(o.address); err != nil {
			return fmt.Errorf("-address: %w", err)
		}
	}
	return recoverDirectory(o)
}

// recoverDirectory makes the stopped server of a data directory the only member of a new cluster. The
// server does not keep its address, because the directory may be a copy.
func recoverDirectory(o *options) error {
	id, err := o.data.Recover(o.id, o.address)
	if err != nil {
		return err
	}
	fmt.Printf("Server %d is now the only member of a new cluster. %s\n", id, nextSteps)
	return nil
}
