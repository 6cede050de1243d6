package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"

	"pontoon.dev/go-shim/transport"
)

// writeCertificates creates an authority and gives each member the files that transport.LoadTLS
// reads. transport.Authority cannot be used, because the other libraries verify a peer's IP address.
func writeCertificates(members []*member) error {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "benchmark"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	authority, authorityKey, err := issue(template, template, nil)
	if err != nil {
		return err
	}
	for _, m := range members {
		name := transport.ServerName(uint64(m.id))
		certificate, key, err := issue(&x509.Certificate{
			Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IPAddresses: []net.IP{net.ParseIP(loopback)},
			KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		}, authority, authorityKey)
		if err != nil {
			return err
		}
		secret, err := x509.MarshalPKCS8PrivateKey(key)
		write := func(file, kind string, der []byte) error {
			return os.WriteFile(filepath.Join(m.tlsDir(), file), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
		}
		if err := errors.Join(err, os.MkdirAll(m.tlsDir(), 0o700), write("authority.crt", "CERTIFICATE", authority.Raw),
			write("server.crt", "CERTIFICATE", certificate.Raw), write("server.key", "PRIVATE KEY", secret)); err != nil {
			return err
		}
	}
	return nil
}

// issue creates a key and its certificate. With a nil signer the certificate is self-signed.
func issue(template, parent *x509.Certificate, signer *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if signer == nil {
		signer = key
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		return nil, nil, err
	}
	certificate, err := x509.ParseCertificate(der)
	return certificate, key, err
}
