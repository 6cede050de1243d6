package transport

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCertificatesAreNotWrittenToADirectoryThatIsMountedMeanwhile(t *testing.T) {
	authority := must(NewAuthority("test"))
	for nth := 1; nth <= 3; nth++ { // WriteHost stages three files
		dir, staged := filepath.Join(t.TempDir(), "tls"), 0
		authority.prepare = func(string, string) error {
			if staged++; staged != nth {
				return nil
			}
			return errors.Join(os.Rename(dir, dir+".hidden"), os.Mkdir(dir, 0o700))
		}
		err := authority.WriteHost(dir, "a")
		if entries := must(os.ReadDir(dir)); err == nil || len(entries) > 0 {
			t.Errorf("after a mount at file %d, WriteHost returns %v and leaves %v", nth, err, entries)
		}
	}
}

func TestRelativeTLSDirIsResolvedOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := must(NewAuthority("test")).WriteServer("tls", 1); err != nil {
		t.Fatal(err)
	}
	tcp := must(Listen(Options{ID: 1, Address: "127.0.0.1:0", TLSDir: "tls"}))
	defer tcp.Close()
	t.Chdir(t.TempDir())
	if err := tcp.reload(); err != nil {
		t.Error(err)
	}
}
