package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// access is what a client needs to use a server's client port.
type access struct {
	password string
	tls      *tls.Config // nil: plain text
}

// clientAccess reads the password and the authority of the client port. Without -clients-ca, a
// server with a certificate trusts the system's authorities.
func (o *options) clientAccess() (a access, err error) {
	if o.clientsCA != "" || o.clientsCert != "" {
		a.tls = &tls.Config{}
	}
	if o.clientsCA != "" {
		authority, err := os.ReadFile(o.clientsCA)
		if err != nil {
			return a, err
		}
		if a.tls.RootCAs = x509.NewCertPool(); !a.tls.RootCAs.AppendCertsFromPEM(authority) {
			return a, fmt.Errorf("-clients-ca: %s has no PEM certificate", o.clientsCA)
		}
	}
	if o.password == "" && o.clients == "" {
		return a, nil
	}
	password, err := o.readPassword()
	a.password = string(password)
	return a, err
}

// clientPortTLS returns the TLS configuration of the client port, or nil. It rereads the files at
// most once a second, so a renewal needs no restart.
func (o *options) clientPortTLS() (*tls.Config, error) {
	if o.clientsCert == "" && o.clientsKey == "" {
		return nil, nil
	} else if o.clientsCert == "" || o.clientsKey == "" {
		return nil, errors.New("-clients-cert and -clients-key must be given together")
	}
	first, err := tls.LoadX509KeyPair(o.clientsCert, o.clientsKey)
	if err != nil {
		return nil, fmt.Errorf("-clients-cert and -clients-key: %w", err)
	}
	var mu sync.Mutex
	current, loaded := &first, time.Now()
	return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(loaded) >= time.Second {
			loaded = time.Now()
			if next, err := tls.LoadX509KeyPair(o.clientsCert, o.clientsKey); err == nil {
				current = &next
			} else {
				slog.Warn("pontoon-kv: keeping the previous certificate of the client port", "reason", err)
			}
		}
		return current, nil
	}}, nil
}
