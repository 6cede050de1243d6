package main

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestClientPortWithTLS(t *testing.T) {
	t.Parallel()
	c, source := newCluster(t, 1), httptest.NewTLSServer(nil) // its certificate is for 127.0.0.1
	source.Close()
	key, err := x509.MarshalPKCS8PrivateKey(source.TLS.Certificates[0].PrivateKey)
	c.must(err)
	p, certFile, keyFile := c.all[0], c.path("cert", 0), c.path("key", 0)
	c.must(os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: source.Certificate().Raw}), 0o600))
	c.must(os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	p.kill()
	c.start(p, "-clients-cert", certFile, "-clients-key", keyFile)
	a, err := (&options{clientsCA: certFile}).clientAccess()
	c.must(err)
	a.tls.ServerName = "127.0.0.1"
	c.until("a write over TLS", func() bool {
		reply, _ := ask(p.clients, a, "MSET", "k", "v")
		return reply == "OK"
	})
	if _, err := ask(p.clients, access{}, "GET", "k"); err == nil || !strings.Contains(err.Error(), "-clients-ca") {
		t.Errorf("plain text: %v", err)
	}
}
