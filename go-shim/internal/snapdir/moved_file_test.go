package snapdir

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"testing"
	"testing/iotest"

	"pontoon.dev/go-shim/internal/volume"
)

// unionVolume imitates mergerfs 2.33 with moveonenospc=true. When its first disk is full, it copies the open file
// to a new one with the same flags, in two passes. With O_APPEND, the second pass does not overwrite the first.
type unionVolume struct {
	volume.Volume
	room     int
	hasMoved bool
}

func (u *unionVolume) Write(file *os.File, b []byte) (int, error) {
	if u.room -= len(b); u.room < 0 && !u.hasMoved {
		u.hasMoved = true
		content, err := os.ReadFile(file.Name())
		if err != nil {
			return 0, err
		}
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return 0, err
		}
		if _, err := file.Write(content); err != nil {
			return 0, err
		}
	}
	return u.Volume.Write(file, b)
}

func TestFileThatMovesToAnotherDiskStaysIntact(t *testing.T) {
	ctx, state := context.Background(), bytes.Repeat([]byte("0123456"), bufferBytes)
	digest := sha256.Sum256(state)
	ref := &Reference{Name: Name(7, digest[:]), Size: uint64(len(state)), Digest: digest[:]}
	rest := func(offset int64) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(state[offset:])), nil }
	for name, create := range map[string]func(*Dir) error{
		"a snapshot": func(dir *Dir) error {
			_, err := dir.Write(ctx, 7, func(w io.Writer) error {
				_, err := w.Write(state)
				return err
			})
			return err
		},
		"a download": func(dir *Dir) error { return dir.Download(ref).Run(ctx, rest) },
		"a resumed download": func(dir *Dir) error {
			err := dir.Download(ref).Run(ctx, func(int64) (io.ReadCloser, error) {
				return io.NopCloser(io.MultiReader(bytes.NewReader(state[:1000]), iotest.ErrReader(io.ErrClosedPipe))), nil
			})
			if !errors.Is(err, io.ErrClosedPipe) {
				t.Errorf("the first attempt: got %v, want the source's error", err)
			}
			return dir.Download(ref).Run(ctx, rest)
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := t.TempDir()
			union := &unionVolume{Volume: volume.Of(path), room: len(state) / 2}
			defer volume.Mount(path, union)()
			dir, err := Open(path, func() bool { return true }, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer dir.Close()
			if err := create(dir); err != nil || !union.hasMoved {
				t.Fatalf("got %v, and the file has moved: %t", err, union.hasMoved)
			}
			if content, err := os.ReadFile(dir.Join(ref.Name)); err != nil || !bytes.Equal(content, state) {
				t.Errorf("the file has %d bytes (%v), which are not the %d that were written", len(content), err, len(state))
			}
		})
	}
}
