package transport

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pontoon.dev/go-shim/internal/test/simdisk"
	"pontoon.dev/go-shim/internal/volume"
)

// certifyIn opens the authority in root/etc/tls, and issues a certificate into root/host.
func certifyIn(root string) error {
	a, err := OpenAuthority(filepath.Join(root, "etc/tls"), "test")
	if err == nil {
		err = a.WriteHost(filepath.Join(root, "host"), "a")
	}
	if err == nil {
		_, err = LoadTLS(filepath.Join(root, "host"))
	}
	return err
}

// checkRerun runs certifyIn on what a crash has left, and checks that the authority stays.
func checkRerun(t *testing.T, left simdisk.Image) {
	t.Helper()
	root, names := t.TempDir(), slices.Sorted(maps.Keys(left))
	defer volume.Mount(root, simdisk.New(root, 1<<20))() // its syncs are fast
	if err := left.Unpack(root); err != nil {
		t.Fatal(err)
	}
	if err := certifyIn(root); err != nil {
		t.Fatalf("with %v: %v", names, err)
	}
	for _, name := range []string{"etc/tls/authority.key", "host/authority.crt"} {
		if left[name] != "" && left[name] != string(must(os.ReadFile(filepath.Join(root, name)))) {
			t.Errorf("with %v: %s was replaced", names, name)
		}
	}
}

func TestCertificatesSurviveAPowerCutAtAnyPoint(t *testing.T) {
	root := t.TempDir()
	for _, run := range []string{"first run", "renewal"} {
		during, after := simdisk.PowerCuts(root, func() {
			if err := certifyIn(root); err != nil {
				t.Fatal(err)
			}
		})
		for _, name := range []string{"etc/tls/authority.key", "etc/tls/authority.crt", "host/authority.crt", "host/server.crt", "host/server.key"} {
			if after[name] != string(must(os.ReadFile(filepath.Join(root, name)))) {
				t.Errorf("%s: %s is not durable", run, name)
			}
		}
		for _, left := range during {
			checkRerun(t, left)
		}
	}
}

func TestReplacedCertificatesNeverVanishInAPowerCut(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"old", "new"} {
		a := must(OpenAuthority(filepath.Join(root, dir), "test"))
		during, _ := simdisk.PowerCuts(root, func() {
			if err := a.WriteHost(filepath.Join(root, "host"), "a"); err != nil {
				t.Fatal(err)
			}
		})
		for _, left := range during {
			for _, name := range []string{"host/authority.crt", "host/server.crt", "host/server.key"} {
				if dir == "new" && left[name] == "" {
					t.Fatalf("%s is missing from %v", name, slices.Sorted(maps.Keys(left)))
				}
			}
		}
	}
}

func TestCertificatesCanBeWrittenAgainAfterAFailedSync(t *testing.T) {
	for nth := 1; ; nth++ {
		root := t.TempDir()
		disk := simdisk.New(root, 1<<20)
		t.Cleanup(volume.Mount(root, disk))
		disk.FailSync(nth)
		first, second := certifyIn(root), certifyIn(root)
		if (first == nil) == (second == nil) {
			t.Fatalf("sync %d fails, and the two runs return %v and %v", nth, first, second)
		} else if first == nil {
			return
		}
	}
}

func TestPlaceholdersOfAnInterruptedRunAreReplaced(t *testing.T) {
	files := pairIn(t.TempDir(), "authority", nil)
	must(OpenAuthority(files.dir(), "test"))
	key, certificate := string(must(os.ReadFile(files.key))), string(must(os.ReadFile(files.certificate)))
	checkRerun(t, simdisk.Image{"etc/tls/authority.key": "", "etc/tls/.new-1": key})
	checkRerun(t, simdisk.Image{"etc/tls/authority.key": key, "etc/tls/authority.crt": "", "etc/tls/.new-1": certificate})

	os.Truncate(files.key, 0)
	os.Remove(files.certificate)
	if _, err := OpenAuthority(files.dir(), "test"); err == nil {
		t.Error("an authority with a truncated key was replaced")
	}
}

func TestDanglingLinkIsNotTakenForAnAuthority(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("nowhere", link); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenAuthority(link, "test"); !errors.Is(err, os.ErrExist) {
		t.Errorf("got %v, want the error of mkdir", err)
	}
}
