package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/datadir"
	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
)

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
	if _, err := verifyDirectory(o.data); err != nil {
		return err
	}
	known, err := o.data.ID()
	id := cmp.Or(o.id, known)
	if err != nil {
		return err
	} else if id == 0 {
		return fmt.Errorf("%s is missing or empty: give recover the server's -id", o.data.IDFile())
	} else if known != 0 && known != id {
		return fmt.Errorf("%s belongs to server %d, and keeps that ID: leave out -id", o.data, known)
	}
	disk, err := storage.Open(o.data.Log())
	if err != nil {
		return err
	}
	if err = errors.Join(raft.RecoverAt(raft.Config{ID: id}, disk.Group(1), o.address), disk.Close()); err != nil {
		return err
	}
	fmt.Printf("Server %d is now the only member of a new cluster. Start it as usual, then add servers with new IDs and -join.\n", id)
	return nil
}
