package textfile

import (
	"bytes"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func FuzzRead(f *testing.F) {
	f.Add([]byte("\xef\xbb\xbfsecret\r\n\x1a"))
	f.Add([]byte("\xff\xfes\x00\x3d\xd8\n\x00"))
	f.Add([]byte("  -----BEGIN CERTIFICATE-----\rMAA=\r-----END CERTIFICATE----------BEGIN KEY-----\n"))
	path := filepath.Join(f.TempDir(), "file")
	f.Fuzz(func(t *testing.T, content []byte) {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		text, raw, err := Read(path)
		if !bytes.Equal(raw, content) || len(text) > 2*len(content) || strings.Contains(text, "\x00") {
			t.Errorf("got %q from %q", text, raw)
		}
		isUTF16 := bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff"))
		if err != nil && !isUTF16 && !bytes.Contains(content, []byte{0}) {
			t.Errorf("%q has no NUL byte, and is not UTF-16: %v", content, err)
		}
		clean, err := ReadPEM(path)
		if block, _ := pem.Decode(clean); (block != nil) != (err == nil) {
			t.Errorf("got the PEM %q: %v", clean, err)
		}
	})
}
