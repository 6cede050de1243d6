package snapdir

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"pontoon.dev/go-shim/internal/descriptors"
	"pontoon.dev/go-shim/internal/volume"
)

// Download is a snapshot file that another server sends, in any number of attempts.
type Download struct {
	Ref *Reference

	dir      *Dir
	had      content // after the latest attempt; it saves reading the file again
	received atomic.Uint64
}

// Download prepares the download of a file. It does not access the disk.
func (d *Dir) Download(ref *Reference) *Download { return &Download{Ref: ref, dir: d} }

// Received returns how many bytes of the file are here. It may be called during Run.
func (d *Download) Received() uint64 { return d.received.Load() }

// Run completes the file and makes it durable, unless an intact copy exists. It continues after
// the bytes of earlier attempts, even those of an earlier process, and gets the rest from open. If
// the source fails, the bytes so far are kept. If the disk fails or the file is corrupt, they are
// removed. Calls of Run must not overlap.
func (d *Download) Run(ctx context.Context, open func(offset int64) (io.ReadCloser, error)) error {
	if err := d.dir.Verify(ctx, d.Ref.Name); err == nil {
		return d.dir.sync(ctx) // the process that renamed it may have crashed before this
	} else if descriptors.IsShortage(err) {
		return err // the file may be intact
	} else if err := context.Cause(ctx); err != nil {
		return err
	}
	if own, err := d.dir.location.find(); err == nil {
		own.Remove(d.dir.Join(d.Ref.Name)) // a corrupt copy
	}
	w, err := d.dir.create(ctx, d.Ref.Name+partial, 0)
	if err != nil {
		return err
	}
	defer w.close()
	if err = d.resume(w); err == nil && w.size < d.Ref.Size {
		err = d.copy(w, open)
	}
	if err == nil && (w.size != d.Ref.Size || !bytes.Equal(w.digest.Sum(nil), d.Ref.Digest)) {
		w.err = fmt.Errorf("snapshot %s is corrupt", d.Ref.Name)
	}
	if err != nil && w.err == nil && w.unsynced > 0 {
		// The next attempt does not read these bytes, and Linux may forget a failed writeback of a closed file.
		w.err = volume.Of(d.dir.Path).Sync(w.file)
	}
	d.had = content{}
	switch {
	case w.err != nil:
		w.home.Remove(w.file.Name())
		return w.err
	case err != nil:
		d.had = w.content
		return err
	}
	return w.finish(d.Ref.Name)
}

// resume makes w continue at the end of its file.
func (d *Download) resume(w *writer) error {
	size, err := w.file.Seek(0, io.SeekEnd)
	if err == nil && d.had.digest != nil && d.had.size == uint64(size) {
		w.content = d.had
	} else if err == nil && size > 0 {
		err = w.readExisting(size)
	}
	if w.ctx.Err() == nil {
		w.err = err
	}
	d.received.Store(w.size)
	return err
}

// readExisting hashes the bytes that the file has on the disk, so that the digest exposes any that a
// failed sync has lost.
func (w *writer) readExisting(size int64) error {
	defer context.AfterFunc(w.ctx, func() { w.file.Close() })()
	if err := volume.Reload(w.file); err != nil {
		return err
	}
	size, err := io.Copy(w.digest, io.NewSectionReader(w.file, 0, size))
	w.size = uint64(size)
	return err
}

// copy appends the rest of the file. It starts only if that fits.
func (d *Download) copy(w *writer, open func(offset int64) (io.ReadCloser, error)) error {
	if w.err = w.makeRoom(d.Ref.Size-w.size, d.Ref.Size); w.err != nil {
		return w.err
	}
	source, err := open(int64(w.size))
	if err != nil {
		return err
	}
	defer source.Close()
	defer context.AfterFunc(w.ctx, func() { source.Close() })()
	for buffer := make([]byte, bufferBytes); w.size < d.Ref.Size; {
		count, readErr := source.Read(buffer[:min(bufferBytes, d.Ref.Size-w.size)])
		if _, err := w.Write(buffer[:count]); err != nil {
			return err
		}
		if d.received.Store(w.size); readErr == io.EOF {
			break
		} else if readErr != nil {
			return readErr
		}
	}
	return nil
}
