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
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"

	"pontoon.dev/go-shim/internal/atomicfile"
	"pontoon.dev/go-shim/internal/textfile"
)

// Authority is a certificate authority that signs the TLS certificates of a cluster's servers. Its
// private key can issue a certificate for any server ID, so do not store the key on the servers.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.PrivateKey
	prepare     func(staged, path string) error // see OpenAuthorityFunc; may be nil
}

// OpenAuthority reads a cluster's certificate authority from the files authority.crt and
// authority.key in a directory. If neither file exists, it creates a new authority for the named
// cluster and writes both. If only one exists, it returns an error: it never overwrites a file.
//
// The files are durable when it returns. After a crash, the next call finishes or repeats the creation.
func OpenAuthority(folder, cluster string) (*Authority, error) {
	return OpenAuthorityFunc(folder, cluster, nil)
}

// OpenAuthorityFunc is like OpenAuthority, but it and the authority call prepare, unless that is nil, before they
// rename a staged file to path. pontoon-kv sets the file's owner there, so that a crash cannot leave a certificate
// that the server cannot read. After an error from prepare, the file is not written.
func OpenAuthorityFunc(folder, cluster string, prepare func(staged, path string) error) (*Authority, error) {
	files := pairIn(folder, "authority", prepare)
	defer files.home.Close()
	if err := files.ensureAuthority(cluster); err != nil {
		return nil, fmt.Errorf("transport: %w", err)
	}
	pair, err := textfile.ReadKeyPair(files.certificate, files.key)
	if err != nil {
		return nil, fmt.Errorf("transport: %w", err)
	}
	// An authority must outlast the certificates that it issues, and its creator may have crashed before this sync.
	if err := atomicfile.Sync(files.certificate, files.key, files.dir()); err != nil {
		return nil, fmt.Errorf("transport: %w", err)
	}
	parsed, err := x509.ParseCertificate(pair.Certificate[0])
	return &Authority{parsed, pair.PrivateKey, prepare}, err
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
	return &Authority{certificate: parsed, key: key}, err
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
//
// The files are durable when it returns. A crash during the call can leave a key and a certificate that do
// not match: call it again.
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
	if err := atomicfile.MkdirAll(filepath.Clean(folder), os.Mkdir); err != nil {
		return err
	}
	own := pairIn(folder, "server", a.prepare)
	defer own.home.Close()
	trusted := pairIn(folder, "authority", a.prepare)
	defer trusted.home.Close()
	switch {
	case a.isIn(trusted.certificate):
		err = atomicfile.Sync(trusted.certificate) // an operator may just have edited it
	case exists(trusted.key):
		err = fmt.Errorf("transport: %s holds another authority: write the server's files to another directory", folder)
	default:
		err = trusted.replaceCertificate(a.certificate.Raw)
	}
	if err != nil {
		return err
	}
	return own.replace(der, key)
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
