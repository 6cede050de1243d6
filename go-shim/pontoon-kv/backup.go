package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"pontoon.dev/go-shim/internal/atomicfile"
	"pontoon.dev/go-shim/internal/datadir"
	"pontoon.dev/go-shim/pontoon-kv/internal/resp"
	"pontoon.dev/go-shim/raft"
)

// backupCommand is "pontoon-kv backup".
func backupCommand(args []string) error { return saveState("backup", args) }

// rescueCommand is "pontoon-kv rescue".
func rescueCommand(args []string) error {
	if err := saveState("rescue", args); err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "It has only what this server has applied. Rescue the other servers too, and keep the highest entry "+
		"among those with the same cluster ID.")
	return nil
}

// saveState runs the command with this name, which is also its subcommand of RAFT.
func saveState(name string, args []string) error {
	a, args, err := parseRemote(flag.NewFlagSet(name, flag.ExitOnError), "HOST:PORT FILE", 2, 2, args)
	if err != nil {
		return err
	}
	var info fetchedBackup
	at, path := args[0], args[1]
	if path == "-" {
		if err := makePrivate(os.Stdout); err != nil {
			return err
		}
		info, err = fetchBackup(context.Background(), name, at, a, os.Stdout)
		if err == nil {
			err = syncOutput(os.Stdout)
		}
	} else {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		err = writeNewFile(path, func(file io.Writer) (err error) {
			info, err = fetchBackup(ctx, name, at, a, file)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("%s of %s failed: %w", name, at, err)
	}
	fmt.Fprintln(os.Stderr, strings.TrimSpace("Wrote "+describeBackup(info.BackupInfo)+". "+info.note))
	return nil
}

func describeBackup(info raft.BackupInfo) string {
	return fmt.Sprintf("a backup of cluster %016x from %s, up to entry %d of term %d, with %d bytes of state",
		info.Cluster, info.Time.Format(time.RFC3339), info.Index, info.Term, info.StateBytes)
}

// dialUntil is dial that ends with ctx. The process then exits, so it leaves the attempt running.
func dialUntil(ctx context.Context, at string, a access) (*remote, error) {
	var r *remote
	done := make(chan error, 1)
	go func() {
		var err error
		r, err = dial(at, a)
		done <- err
	}()
	select {
	case err := <-done:
		return r, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// fetchedBackup describes a backup that a server has sent.
type fetchedBackup struct {
	raft.BackupInfo
	note string // what the server says about a rescue
}

// fetchBackup copies a server's backup to w, and verifies it on the way.
func fetchBackup(ctx context.Context, name, at string, a access, w io.Writer) (fetchedBackup, error) {
	r, err := dialUntil(ctx, at, a)
	if err != nil {
		return fetchedBackup{}, err
	}
	defer r.Close()
	defer context.AfterFunc(ctx, func() { r.Close() })()
	r.conn.expect(timeout, 0)
	if err := r.send([]string{"RAFT", strings.ToUpper(name)}); err != nil {
		return fetchedBackup{}, r.explain(err)
	}
	info, err := raft.CheckBackup(io.TeeReader(&chunkReader{remote: r}, w))
	if err != nil {
		return fetchedBackup{}, cmp.Or(context.Cause(ctx), err)
	}
	var note strings.Builder
	if name == "rescue" {
		_, _ = r.replies.Copy(&note, resp.LineMax) // without a note, the server closes the connection
	}
	return fetchedBackup{info, note.String()}, nil
}

// chunkReader joins the bulk strings that reply to RAFT BACKUP or RAFT RESCUE.
type chunkReader struct {
	remote *remote
	chunk  bytes.Buffer
	isDone bool
}

func (c *chunkReader) Read(p []byte) (int, error) {
	for c.chunk.Len() == 0 && !c.isDone {
		c.remote.conn.expect(backupSilence, backupSilence)
		kind, err := c.remote.replies.Copy(&c.chunk, resp.StringMax)
		if err != nil {
			c.chunk.Reset()
			return 0, c.remote.explain(err)
		}
		c.isDone = kind != resp.Bulk
	}
	if c.isDone {
		return 0, io.EOF
	}
	return c.chunk.Read(p)
}

// writeNewFile creates a private file that appears only when it is complete and durable. It never
// replaces a file.
func writeNewFile(path string, write func(io.Writer) error) error {
	exists := fmt.Errorf("%s exists: choose another name, or - for standard output", path)
	if _, err := os.Lstat(path); err == nil {
		return exists
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.part")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if err := write(file); err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Link(file.Name(), path); err != nil { // the file system may have no hard links
		if _, err := os.Lstat(path); err == nil {
			return exists
		}
		if err := os.Rename(file.Name(), path); err != nil {
			return err
		}
	}
	os.Remove(file.Name()) // before the sync, so that a power cut does not bring it back
	return datadir.Sync(filepath.Dir(path))
}

// makePrivate takes the permissions of other users from standard output, if it is redirected to a file.
func makePrivate(output *os.File) error {
	const others = 0o077
	info, err := output.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode()&others == 0 {
		return nil
	}
	if err := output.Chmod(info.Mode() &^ others); err != nil {
		return fmt.Errorf("other users can read the file on standard output, and it cannot be made private: %w: "+
			"run umask 077 before you redirect to a new file, or give the file's name instead of -", err)
	}
	return nil
}

// syncOutput makes standard output durable if it is redirected to a file.
func syncOutput(output *os.File) error {
	if info, err := output.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	if err := output.Sync(); !atomicfile.IsUnsyncable(err) {
		return err
	}
	return nil
}

// openInput opens a file, or standard input for "-".
func openInput(path string) (*os.File, error) {
	if path == "-" {
		return os.Stdin, nil
	}
	return os.Open(path)
}
