package snapdir

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"os"
	"strings"
	"testing"
)

// truncatingReader empties a file when it is read, and has no content.
type truncatingReader string

func (path truncatingReader) Read([]byte) (int, error) {
	if err := os.Truncate(string(path), 0); err != nil {
		return 0, err
	}
	return 0, io.EOF
}

// The later writes must not restore the file's length, because the log would then rely on a file with a hole.
func TestFileThatIsEmptiedBeforeItIsCompleteIsRejected(t *testing.T) {
	ctx, half := context.Background(), bytes.Repeat([]byte("x"), 2*bufferBytes)
	digest := sha256.Sum256(bytes.Repeat(half, 2))
	ref := &Reference{Name: Name(7, digest[:]), Size: uint64(2 * len(half)), Digest: digest[:]}
	stateThatEmpties := func(path string) io.Reader {
		return io.MultiReader(bytes.NewReader(half), truncatingReader(path), bytes.NewReader(half))
	}
	for name, create := range map[string]func(*Dir) error{
		"a snapshot": func(dir *Dir) error {
			_, err := dir.Write(ctx, 7, func(w io.Writer) error {
				_, err := io.Copy(w, stateThatEmpties(dir.Join(prefix(7)+writing)))
				return err
			})
			return err
		},
		"a download": func(dir *Dir) error {
			return dir.Download(ref).Run(ctx, func(int64) (io.ReadCloser, error) {
				return io.NopCloser(stateThatEmpties(dir.Join(ref.Name + partial))), nil
			})
		},
	} {
		dir, err := Open(t.TempDir(), func() bool { return true }, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer dir.Close()
		if err := create(dir); err == nil || !strings.Contains(err.Error(), "was truncated") {
			t.Errorf("%s: got %v, want an error that names the cause", name, err)
		}
		if files, err := dir.list(); err != nil || len(files) > 0 {
			t.Errorf("%s leaves the files %v (%v)", name, files, err)
		}
	}
}
