package main

import (
	"cmp"
	"flag"
	"fmt"

	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

// restoreCommand is "pontoon-kv restore".
func restoreCommand(args []string) error {
	o := &options{}
	flags := flag.NewFlagSet("restore", flag.ExitOnError)
	flags.Uint64Var(&o.id, "id", 0, "older flag: ID of the new cluster's first server")
	flags.StringVar(&o.address, "address", "", "where other servers and clients reach it: LISTEN,CLIENTS (default: where it starts next)")
	args, err := parseCommand(flags, "[-id ID] [-address LISTEN,CLIENTS] FILE DIR", 2, 2, args)
	if err != nil {
		return err
	}
	if o.id = cmp.Or(o.id, datadir.NewID()); o.address != "" {
		if o.address, err = address.Reachable(o.address); err != nil {
			return fmt.Errorf("-address: %w", err)
		}
	}
	backup, err := openInput(args[0])
	if err != nil {
		return err
	}
	defer backup.Close()
	o.data = datadir.Dir(args[1])
	info, err := o.data.Restore(o.id, o.address, backup)
	if err != nil {
		return fmt.Errorf("restore of %s failed: %w", args[0], err)
	}
	fmt.Printf("Restored %s.\nServer %d is the only member of a new cluster. %s\n", describeBackup(info), o.id, nextSteps)
	return nil
}
