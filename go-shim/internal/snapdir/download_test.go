package snapdir

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
	"testing"
	"testing/iotest"

	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/volume"
)

func TestResumedDownloadIsDurableAfterAFailedSync(t *testing.T) {
	state := bytes.Repeat([]byte("state"), 100)
	digest := sha256.Sum256(state)
	ref := &Reference{Name: Name(7, digest[:]), Size: uint64(len(state)), Digest: digest[:]}
	upTo := func(end int) func(int64) (io.ReadCloser, error) {
		return func(offset int64) (io.ReadCloser, error) {
			return io.NopCloser(io.MultiReader(bytes.NewReader(state[offset:end]), iotest.ErrReader(io.ErrClosedPipe))), nil
		}
	}
	for name, begin := range map[string]func(*Download, *simdisk.Disk, *os.File){
		"an earlier process": func(_ *Download, disk *simdisk.Disk, file *os.File) { disk.Write(file, state[:200]) },
		"an earlier attempt": func(d *Download, _ *simdisk.Disk, _ *os.File) { d.Run(t.Context(), upTo(200)) },
	} {
		dir, err := Open(t.TempDir(), func() bool { return true }, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer dir.Close()
		disk, download := simdisk.New(dir.Path, 1<<20), dir.Download(ref)
		defer volume.Mount(dir.Path, disk)()
		file, err := os.Create(dir.Join(ref.Name + partial))
		if err != nil {
			t.Fatal(err)
		}
		begin(download, disk, file)
		disk.FailSync(1)
		disk.Sync(file) // a failure that the download does not see
		file.Close()

		if err = download.Run(t.Context(), upTo(len(state))); err != nil { // it has found the loss, and starts over
			err = download.Run(t.Context(), upTo(len(state)))
		}
		if err != nil || !disk.IsDurable(ref.Name) || dir.Verify(t.Context(), ref.Name) != nil {
			t.Errorf("after %s, Run returns %v, and the disk lacks the file", name, err)
		}
	}
}
