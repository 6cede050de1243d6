package transport

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"pontoon.dev/go-shim/internal/textfile"
)

// Authority is a certificate authority that signs the TLS certificates of a cluster's servers. Its
// private key can issue a certificate for any server ID, so do not store the key on the servers.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.PrivateKey
}

// OpenAuthority reads a cluster's certificate authority from the files authority.crt and
// authority.key in a directory. If neither file exists, it creates a new authority for the named
// cluster and writes both. If only one exists, it returns an error: it never overwrites a file.
func OpenAuthority(folder, cluster string) (*Authority, error) {
	certificate, key := filepath.Join(folder, "authority.crt"), filepath.Join(folder, "authority.key")
	if _, err := os.Stat(certificate); errors.Is(err, os.ErrNotExist) {
		if exists(key) {
			return nil, fmt.Errorf("transport: %s is missing, but its key exists: copy authority.crt back from a server's directory, or use an empty directory for a new authority", certificate)
		}
		a, err := NewAuthority(cluster)
		if err != nil {
			return nil, err
		}
		if err := writePair(folder, "authority", a.certificate.Raw, a.key, renameToNew); err != nil {
			return nil, fmt.Errorf("transport: creating an authority: %w", err)
		}
		return a, nil
	}
	pair, err := textfile.ReadKeyPair(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("transport: %w", err)
	}
	parsed, err := x509.ParseCertificate(pair.Certificate[0])
	return &Authority{parsed, pair.PrivateKey}, err
}

// NewAuthority creates an authority for one cluster. Its certificate is valid for ten years.
func NewAuthority(cluster string) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := certificate(cluster+" authority", 10)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	parsed, err := x509.ParseCertificate(der)
	return &Authority{parsed, key}, err
}

func certificate(name string, years int) *x509.Certificate {
	serial, _ := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(years, 0, 0),
	}
}

// WriteServer issues a certificate for the server with the given ID, valid for two years. It writes
// the three files that LoadTLS reads to a directory: server.crt, server.key and authority.crt.
//
// If authority.crt already contains this authority's certificate, WriteServer leaves that file
// unchanged. So while you replace an authority, you can list both the old and the new one in it.
func (a *Authority) WriteServer(folder string, id uint64) error {
	return a.WriteHost(folder, ServerName(id))
}

// WriteHost is like WriteServer, but the certificate names a host, as Options.Host requires. The host
// is a DNS name, which may begin with "*.", or an IP address.
func (a *Authority) WriteHost(folder, host string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := certificate(host, 2)
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{host}
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, &key.PublicKey, a.key)
	if err != nil {
		return err
	}
	trusted := filepath.Join(folder, "authority.crt")
	if !a.isIn(trusted) {
		if exists(filepath.Join(folder, "authority.key")) {
			return fmt.Errorf("transport: %s holds another authority: write the server's files to another directory", folder)
		}
		if err := writePEM(trusted, "CERTIFICATE", a.certificate.Raw, os.Rename); err != nil {
			return err
		}
	}
	return writePair(folder, "server", der, key, os.Rename)
}

// isIn reports whether a PEM file contains the authority's certificate.
func (a *Authority) isIn(path string) bool {
	content, _ := textfile.ReadPEM(path)
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if bytes.Equal(block.Bytes, a.certificate.Raw) {
			return true
		}
	}
	return false
}

// exists reports whether path may exist. A link counts even if its target is missing.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)
}

// writePair writes a key and then its certificate, so that a certificate always has a key.
func writePair(dir, name string, certificate []byte, key crypto.PrivateKey, publish func(from, to string) error) error {
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	if err := writePEM(filepath.Join(dir, name+".key"), "PRIVATE KEY", secret, publish); err != nil {
		return err
	}
	return writePEM(filepath.Join(dir, name+".crt"), "CERTIFICATE", certificate, publish)
}

// writePEM writes a private temporary file and gives it its name with publish, so that a running
// server never reads half of it.
func writePEM(path, kind string, der []byte, publish func(from, to string) error) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if err := errors.Join(pem.Encode(file, &pem.Block{Type: kind, Bytes: der}), file.Sync(), file.Close()); err != nil {
		return err
	}
	return publish(file.Name(), path)
}

// renameToNew is os.Rename, but fails if the target exists. It needs no hard links, which the
// file systems of removable drives lack.
func renameToNew(from, to string) error {
	placeholder, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	placeholder.Close()
	return os.Rename(from, to)
}

// LoadTLS reads a server's certificate, its key and its authority's certificate from a directory,
// for Options.PeerTLS.
func LoadTLS(folder string) (*tls.Config, error) {
	own, ownErr := textfile.ReadKeyPair(filepath.Join(folder, "server.crt"), filepath.Join(folder, "server.key"))
	pool, poolErr := textfile.ReadAuthorities(filepath.Join(folder, "authority.crt"))
	if err := cmp.Or(ownErr, poolErr); err != nil {
		return nil, fmt.Errorf("transport: %w", err)
	}
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: pool}, nil
}
