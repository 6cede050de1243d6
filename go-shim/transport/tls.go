package transport

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
)

// serverConfig returns the TLS configuration for an accepted connection. It requires TLS 1.3 and
// a verified client certificate, whatever a GetConfigForClient hook returns.
func serverConfig(base *tls.Config) *tls.Config {
	config := base.Clone()
	config.ClientAuth, config.ClientCAs, config.MinVersion = tls.RequireAndVerifyClientCert, base.RootCAs, tls.VersionTLS13
	if hook := base.GetConfigForClient; hook != nil {
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := hook(hello)
			if chosen == nil || err != nil {
				return nil, err
			}
			chosen = chosen.Clone()
			// A nil pool would stand for the system's authorities.
			chosen.ClientCAs = cmp.Or(chosen.ClientCAs, chosen.RootCAs, base.RootCAs)
			chosen.ClientAuth, chosen.MinVersion = tls.RequireAndVerifyClientCert, tls.VersionTLS13
			return chosen, nil
		}
	}
	return config
}

// verifyClient checks that an accepted connection has the certificate of server id.
func verifyClient(conn *tls.Conn, id uint64) error {
	chains := conn.ConnectionState().VerifiedChains
	if len(chains) == 0 {
		return errors.New("it has no verified certificate")
	}
	if err := chains[0][0].VerifyHostname(ServerName(id)); err != nil {
		return fmt.Errorf("it says that it is server %d: %w", id, err)
	}
	return nil
}
