package transport

import (
	"crypto/tls"
	"crypto/x509"
	"net"
)

// acceptTLS runs the handshake of an accepted connection. It also reports whether this server's certificate
// is for a server ID. A callback of Options.PeerTLS can change that with each connection.
func (t *TCP) acceptTLS(raw net.Conn, own *credentials) (secure *tls.Conn, ownNamesID bool, err error) {
	config := serverConfig(own.config)
	ownNamesID = own.namesID
	if t.options.Host != "" && choosesServerCertificate(own.config) {
		config = t.options.observeOwnCertificate(config, func(leaf *x509.Certificate) {
			ownNamesID = own.namesID || namesID(leaf)
		})
	}
	secure = tls.Server(raw, config)
	err = secure.Handshake()
	return secure, ownNamesID, err
}

// observeOwnCertificate wraps a result of serverConfig. During the handshake, observe gets this
// server's entry in Certificates, if there is one, and then the result of GetCertificate, if that replaces it.
func (o *Options) observeOwnCertificate(config *tls.Config, observe func(leaf *x509.Certificate)) *tls.Config {
	return afterHook(config, func(chosen *tls.Config) *tls.Config {
		if chain, _ := findChain(chosen, o.verifyOwnName); chain != nil {
			observe(chain[0])
		}
		get := chosen.GetCertificate
		if get == nil {
			return chosen
		}
		chosen.SessionTicketsDisabled = true // a resumed session would skip the callback
		chosen.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			certificate, err := get(hello)
			if err != nil || certificate == nil || len(certificate.Certificate) == 0 {
				return certificate, err
			}
			leaf, err := x509.ParseCertificate(certificate.Certificate[0])
			if err != nil {
				return nil, err
			}
			observe(leaf)
			return certificate, nil
		}
		return chosen
	})
}
