package transport

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
)

func certificateFor(usage x509.ExtKeyUsage) tls.Certificate {
	return *sign(sign(nil, "company"), "raft", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} })
}

func TestOnlyCertificateMustServeBothRoles(t *testing.T) {
	options := Options{ID: 1, Host: "a"}
	config := &tls.Config{Certificates: []tls.Certificate{certificateFor(x509.ExtKeyUsageServerAuth)}}
	if _, err := options.findOwnChain(config); err == nil || !strings.Contains(err.Error(), "extended key usage") {
		t.Errorf("got %v, want an error about the key usage", err)
	}
}
