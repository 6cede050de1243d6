package transport

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"pontoon.dev/go-shim/internal/atomicfile"
	"pontoon.dev/go-shim/internal/pinned"
	"pontoon.dev/go-shim/internal/textfile"
)

// pairFiles has the paths of a certificate and of its private key, which are in one directory.
type pairFiles struct {
	certificate, key string
	home             pinned.Dir                      // the caller of pairIn closes it
	prepare          func(staged, path string) error // see OpenAuthorityFunc; may be nil
}

func pairIn(dir, name string, prepare func(staged, path string) error) pairFiles {
	home, _ := pinned.Pin(dir) // if it is missing, it is pinned again after it was created
	return pairFiles{filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"), home, prepare}
}

func (p pairFiles) dir() string { return filepath.Dir(p.key) }

func (p pairFiles) remove() {
	p.home.Remove(p.key)
	p.home.Remove(p.certificate)
}

// ensureAuthority creates an authority unless p has one, or finishes a creation that was interrupted.
//
// An authority exists from the moment that its key has its name, and that key is never replaced. By then
// the certificate is durable under a temporary name, where any later call finds it.
func (p pairFiles) ensureAuthority(cluster string) error {
	if !isUnwritten(p.certificate) {
		return nil
	}
	if isUnwritten(p.key) && !exists(p.certificate) {
		if err := atomicfile.MkdirAll(p.dir(), os.Mkdir); err != nil {
			return fmt.Errorf("creating an authority: %w", err)
		}
		p.home, _ = pinned.Pin(p.dir()) // after an error, the first change fails
		defer p.home.Close()
		err := p.createAuthority(cluster)
		hasLostRace := errors.Is(err, os.ErrExist) && exists(p.key)
		if err != nil && !hasLostRace {
			return fmt.Errorf("creating an authority: %w", err)
		}
	}
	if err := p.publishStagedCertificate(); err != nil {
		return fmt.Errorf("creating an authority: %w", err)
	}
	if !exists(p.certificate) {
		return fmt.Errorf("%s is missing, but its key exists: keep the key, and copy authority.crt back from a server's directory. "+
			"A new authority needs another directory", p.certificate)
	}
	return nil
}

// createAuthority writes the key of a new authority, and then its certificate.
func (p pairFiles) createAuthority(cluster string) error {
	a, err := NewAuthority(cluster)
	if err != nil {
		return err
	}
	if isPlaceholder(p.key) {
		p.home.Remove(p.key)
	}
	staged, err := p.stage(a.certificate.Raw, a.key)
	if err != nil {
		return err
	}
	if err = atomicfile.Sync(p.dir()); err == nil {
		err = renameToNew(p.home, staged.key, p.key)
	}
	if err != nil {
		staged.remove()
		return err
	}
	return p.publishCertificate(staged.certificate)
}

// publishStagedCertificate renames the staged certificate that matches the key, if there is one.
func (p pairFiles) publishStagedCertificate() error {
	for _, staged := range atomicfile.Staged(p.dir()) {
		if _, err := textfile.ReadKeyPair(staged, p.key); err == nil {
			return p.publishCertificate(staged)
		}
	}
	return nil
}

func (p pairFiles) publishCertificate(staged string) error {
	if err := atomicfile.Sync(p.dir()); err != nil { // so that a certificate always has a key
		return err
	}
	// With ErrNotExist, a concurrent call has renamed it.
	if err := p.home.Rename(staged, p.certificate); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// replace writes both files durably. Their renames follow each other directly, because the files do
// not match in between.
func (p pairFiles) replace(certificate []byte, key crypto.PrivateKey) error {
	staged, err := p.stage(certificate, key)
	if err != nil {
		return err
	}
	defer staged.remove()
	if err := p.home.Rename(staged.key, p.key); err != nil {
		return err
	}
	if err := p.home.Rename(staged.certificate, p.certificate); err != nil {
		return err
	}
	return atomicfile.Sync(p.dir())
}

// stage writes both files under temporary names.
func (p pairFiles) stage(certificate []byte, key crypto.PrivateKey) (staged pairFiles, err error) {
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return staged, err
	}
	staged.home = p.home
	if staged.certificate, err = p.stagePEM(p.certificate, "CERTIFICATE", certificate); err != nil {
		return staged, err
	}
	if staged.key, err = p.stagePEM(p.key, "PRIVATE KEY", secret); err != nil {
		p.home.Remove(staged.certificate)
	}
	return staged, err
}

// replaceCertificate durably writes a certificate without a key.
func (p pairFiles) replaceCertificate(der []byte) error {
	staged, err := p.stagePEM(p.certificate, "CERTIFICATE", der)
	if err != nil {
		return err
	}
	defer p.home.Remove(staged)
	if err := p.home.Rename(staged, p.certificate); err != nil {
		return err
	}
	return atomicfile.Sync(p.dir())
}

// stagePEM writes the temporary file that will become path, so that a running server never reads half of it.
func (p pairFiles) stagePEM(path, kind string, der []byte) (string, error) {
	staged, err := atomicfile.Stage(p.home, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	if err != nil || p.prepare == nil {
		return staged, err
	}
	if err := p.prepare(staged, path); err != nil {
		p.home.Remove(staged)
		return "", err
	}
	return staged, nil
}

// renameToNew is os.Rename, but fails if the target exists. The file systems of removable drives lack
// hard links, so there it reserves the name with an empty placeholder.
func renameToNew(dir pinned.Dir, from, to string) error {
	if dir.Change(func() error { return os.Link(from, to) }) == nil {
		dir.Remove(from)
		return nil
	}
	placeholder, err := dir.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return err
	}
	placeholder.Close()
	return dir.Rename(from, to)
}

// isPlaceholder reports whether path is an empty file beside a staged one, as an interrupted renameToNew leaves it.
func isPlaceholder(path string) bool {
	if len(atomicfile.Staged(filepath.Dir(path))) == 0 {
		return false
	}
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular() && info.Size() == 0
}

func isUnwritten(path string) bool { return !exists(path) || isPlaceholder(path) }

// exists reports whether path may exist. A link counts even if its target is missing.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)
}
