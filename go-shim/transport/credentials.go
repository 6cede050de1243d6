package transport

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// DefaultExpiryWarning is the default of Options.ExpiryWarning: the transport starts to warn about
	// a certificate 14 days before it expires.
	DefaultExpiryWarning = 14 * 24 * time.Hour
	// reloadInterval is how often the files of Options.TLSDir are read.
	reloadInterval = time.Second
	// expiryLogInterval is how often the log repeats that a certificate needs renewal.
	expiryLogInterval = time.Hour
)

// credentials are a server's TLS configuration. They are replaced as a whole.
type credentials struct {
	config *tls.Config
	// namesID is true if the certificate is for a server ID.
	namesID bool
	// expiry is when the certificate or its authority expires. It is zero if a hook of the
	// configuration chooses the certificate.
	expiry time.Time
	// invalid is why the configuration's own authorities rejected the certificate when it was loaded.
	invalid error
	// previous has the authorities that were trusted before a reload and that reject the new certificate.
	// The other servers probably still use those. The first accepted handshake clears it. A dialed one
	// proves nothing, because in TLS 1.3 it ends before the server has checked the client's certificate.
	previous atomic.Pointer[x509.CertPool]
}

var errNewAuthority = errors.New("the reloaded certificate comes from a new authority, and no server has connected with it yet: " +
	"check that all servers trust that authority. See docs/reference/tls.md#replace-the-authority")

// newCredentials checks that a result of LoadTLS has a certificate of this server.
func (o *Options) newCredentials(config *tls.Config) (*credentials, error) {
	chain, err := findChain(config, o.verifyOwn)
	if err != nil {
		return nil, fmt.Errorf("%w: %s has no certificate of %s: %w", ErrOptions, o.TLSDir, o.name(), err)
	}
	return credentialsOf(config, chain), nil
}

// credentialsOf returns the credentials for a configuration in which chain is this server's certificate.
func credentialsOf(config *tls.Config, chain []*x509.Certificate) *credentials {
	c := &credentials{config: config, namesID: namesID(chain[0])}
	if config.GetClientCertificate == nil {
		c.expiry, c.invalid = chainExpiry(chain, config.RootCAs)
	}
	return c
}

func (o *Options) name() string { return cmp.Or(o.Host, fmt.Sprint("server ", o.ID)) }

func (o *Options) verifyOwn(certificate *x509.Certificate) error {
	if o.Host == "" {
		return o.verifyOwnName(certificate)
	}
	allows := func(usage x509.ExtKeyUsage) bool { return slices.Contains(certificate.ExtKeyUsage, usage) }
	if allows(x509.ExtKeyUsageServerAuth) != allows(x509.ExtKeyUsageClientAuth) && !allows(x509.ExtKeyUsageAny) {
		return errors.New("its extended key usage must allow both server and client authentication")
	}
	return o.verifyOwnName(certificate)
}

func (o *Options) verifyOwnName(certificate *x509.Certificate) error {
	if o.Host == "" {
		return certificate.VerifyHostname(ServerName(o.ID))
	}
	if namesID(certificate) {
		return nil
	}
	return certificate.VerifyHostname(o.Host)
}

// chainExpiry returns when a certificate stops being valid, which is no later than its authority,
// and an error if it is not valid now.
func chainExpiry(chain []*x509.Certificate, roots *x509.CertPool) (time.Time, error) {
	leaf, options := chain[0], x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	paths, invalid := leaf.Verify(options)
	if invalid != nil { // find an authority that has expired since it signed
		options.CurrentTime = leaf.NotBefore
		paths, _ = leaf.Verify(options)
	}
	if len(paths) == 0 {
		return leaf.NotAfter, invalid
	}
	var ends []time.Time
	for _, path := range paths {
		ends = append(ends, slices.MinFunc(path, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter)
	}
	return slices.MaxFunc(ends, time.Time.Compare), invalid
}

// load reads the credentials that the options name. They are nil for plain text.
func (o *Options) load() (*credentials, error) {
	switch {
	case o.PeerTLS != nil:
		return o.peerCredentials()
	case o.TLSDir == "":
		return nil, nil
	}
	config, err := LoadTLS(o.TLSDir)
	if err != nil {
		return nil, err
	}
	return o.newCredentials(config)
}

// CheckCertificate returns the expiry time of this server's certificate, or of its authority's
// certificate if that is earlier. It also returns an error if that time is less than
// Options.ExpiryWarning away, or has passed, or if a reloaded certificate comes from an authority that
// was not trusted before and has not been used yet. It implements raft.CertificateChecker.
//
// The time is zero if there is no fixed certificate to check: TLS is disabled, or the callback
// GetClientCertificate of the TLS configuration chooses the certificate.
func (g *Group) CheckCertificate() (expiry time.Time, err error) { return g.tcp.checkCertificate() }

func (t *TCP) checkCertificate() (time.Time, error) {
	c := t.credentials.Load()
	if c == nil || c.expiry.IsZero() {
		return time.Time{}, nil
	}
	if c.previous.Load() != nil {
		return c.expiry, errNewAuthority
	}
	left := time.Until(c.expiry)
	if left > cmp.Or(t.options.ExpiryWarning, DefaultExpiryWarning) {
		return c.expiry, nil
	}
	verb := "expires"
	if left < 0 {
		verb = "expired"
	}
	return c.expiry, fmt.Errorf("the certificate of %s or its authority %s at %s", t.options.name(), verb, c.expiry.UTC().Format(time.RFC3339))
}

// watchCredentials reloads Options.TLSDir and logs a certificate near expiry, until Close.
func (t *TCP) watchCredentials() {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	var warned time.Time
	var failures int
	for {
		if _, err := t.checkCertificate(); err != nil && time.Since(warned) >= expiryLogInterval {
			warned = time.Now()
			t.options.Logger.Warn("transport: certificate needs renewal", "reason", err)
		}
		select {
		case <-ticker.C:
		case <-t.ctx.Done():
			return
		}
		if t.options.TLSDir == "" {
			continue
		}
		if err := t.reload(); err == nil {
			failures = 0
		} else if failures++; failures%int(expiryLogInterval/reloadInterval) == 2 {
			// A single failure is normal while the files are being replaced.
			t.options.Logger.Warn("transport: certificate not reloaded, the previous one stays in use", "directory", t.options.TLSDir, "reason", err)
		}
	}
}

// reload puts the files of Options.TLSDir to use, if they have changed and are valid.
func (t *TCP) reload() error {
	config, err := LoadTLS(t.options.TLSDir)
	if err != nil {
		return err
	}
	old := t.credentials.Load().config
	if config.RootCAs.Equal(old.RootCAs) && slices.EqualFunc(config.Certificates[0].Certificate, old.Certificates[0].Certificate, bytes.Equal) {
		return nil
	}
	c, err := t.options.newCredentials(config)
	if err != nil {
		return err
	}
	if c.invalid != nil {
		return fmt.Errorf("server.crt is not valid with authority.crt: %w", c.invalid)
	}
	trusted := cmp.Or(t.credentials.Load().previous.Load(), old.RootCAs)
	if chain, err := x509.ParseCertificates(bytes.Join(config.Certificates[0].Certificate, nil)); err == nil {
		if _, err := chainExpiry(chain, trusted); errors.As(err, new(x509.UnknownAuthorityError)) {
			c.previous.Store(trusted)
		}
	}
	t.credentials.Store(c)
	t.options.Logger.Info("transport: certificate reloaded", "directory", t.options.TLSDir, "expiry", c.expiry)
	return nil
}
