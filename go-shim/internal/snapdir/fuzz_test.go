package snapdir

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"os"
	"testing"
)

// FuzzDownload continues a partial file from a source, under a reference. Only the announced content may result.
func FuzzDownload(f *testing.F) {
	state := []byte("the state")
	digest := sha256.Sum256(state)
	announced := (&Reference{Name: Name(7, digest[:]), Size: uint64(len(state)), Digest: digest[:]}).Encode()
	f.Add(announced, state[:3], state)
	f.Add(announced, []byte("more than the state"), []byte{})
	f.Fuzz(func(t *testing.T, reference, begun, sent []byte) {
		ref := Decode(reference)
		if ref == nil {
			return
		}
		dir, err := Open(t.TempDir(), func() bool { return true }, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer dir.Close()
		os.WriteFile(dir.Join(ref.Name+partial), begun, 0o600) // it fails if the file system rejects the name
		err = dir.Download(ref).Run(context.Background(), func(offset int64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(sent[min(offset, int64(len(sent))):])), nil
		})
		content, readErr := os.ReadFile(dir.Join(ref.Name))
		if (err == nil) != (readErr == nil) {
			t.Fatalf("the download returns %v, and reading its file %v", err, readErr)
		}
		if sum := sha256.Sum256(content); err == nil && !bytes.Equal(sum[:], ref.Digest) {
			t.Errorf("the file has %q", content)
		}
	})
}
