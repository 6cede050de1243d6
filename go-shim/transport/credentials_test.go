package transport

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// issue writes the files of server id into dir and returns dir.
func issue(a *Authority, dir string, id uint64) string { return must(dir, a.WriteServer(dir, id)) }

// logLines collects what a transport logs.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logLines) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (l *logLines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// reaches reports whether client gets a reply from server 2 on a new connection.
func reaches(client *TCP, l *link) bool {
	group := connectTo(client, l, 2)
	defer group.SetAddress(2, "")
	return (<-sendTo2(group, []byte("x"))).err == nil
}

// authorityOfAge returns an authority and a directory with server 2's files, both created age ago.
// It must run before a transport starts, which would wake up every second.
func authorityOfAge(t *testing.T, age time.Duration) (*Authority, string) {
	a := must(NewAuthority("test"))
	dir := issue(a, t.TempDir(), 2)
	time.Sleep(age)
	return a, dir
}

const day = 24 * time.Hour

func TestRenewedCertificateIsUsedWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		expiry := time.Now().AddDate(2, 0, 0)
		a := must(NewAuthority("test"))
		dirs := []string{issue(a, t.TempDir(), 1), issue(a, t.TempDir(), 2)}
		time.Sleep(time.Until(expiry) - time.Minute)
		l, logs := &link{}, &logLines{}
		one, two := listenOn(t, &link{}, Options{ID: 1, TLSDir: dirs[0]}), listenOn(t, l, Options{ID: 2, TLSDir: dirs[1], Logger: logs.logger()})
		two.Group(1).Serve(handlerFunc(echo))
		if got, err := two.Group(1).CheckCertificate(); !got.Equal(expiry) || err == nil || !strings.Contains(err.Error(), "expires at") || !reaches(one, l) {
			t.Errorf("before the expiry: %v, %v", got, err)
		}
		time.Sleep(2 * time.Minute)
		if _, err := two.Group(1).CheckCertificate(); err == nil || !strings.Contains(err.Error(), "expired at") || reaches(one, l) {
			t.Errorf("after the expiry: %v", err)
		}
		for i, dir := range dirs {
			issue(a, dir, uint64(i+1))
		}
		time.Sleep(2 * reloadInterval)
		if got, err := two.Group(1).CheckCertificate(); err != nil || time.Until(got) < 700*day || !reaches(one, l) {
			t.Errorf("after the renewal: %v, %v", got, err)
		}
		if logs.count("needs renewal") != 1 || logs.count("certificate reloaded") != 1 {
			t.Errorf("the log is:\n%s", &logs.text)
		}
	})
}

func TestExpiryWarningCoversTheAuthority(t *testing.T) {
	for _, c := range []struct {
		left, warning time.Duration
		warns         bool
	}{{15 * day, 0, false}, {13 * day, 0, true}, {13 * day, day, false}} {
		synctest.Test(t, func(t *testing.T) {
			expiry := time.Now().AddDate(10, 0, 0)
			a, dir := authorityOfAge(t, time.Until(expiry)-c.left)
			server := listenOn(t, &link{}, Options{ID: 2, PeerTLS: must(LoadTLS(issue(a, dir, 2))), ExpiryWarning: c.warning})
			if got, err := server.Group(1).CheckCertificate(); !got.Equal(expiry) || (err != nil) != c.warns {
				t.Errorf("%+v: %v, %v", c, got, err)
			}
		})
	}
}

func TestInvalidFilesDoNotReplaceTheCertificate(t *testing.T) {
	copyOf := func(from, to string, names ...string) {
		for _, name := range names {
			os.WriteFile(filepath.Join(to, name), must(os.ReadFile(filepath.Join(from, name))), 0o600)
		}
	}
	for name, spoil := range map[string]func(a *Authority, dir string){
		"missing file":   func(_ *Authority, dir string) { os.Remove(filepath.Join(dir, "server.key")) },
		"empty file":     func(_ *Authority, dir string) { os.Truncate(filepath.Join(dir, "authority.crt"), 0) },
		"another server": func(a *Authority, dir string) { issue(a, dir, 3) },
		"another key":    func(a *Authority, dir string) { copyOf(issue(a, t.TempDir(), 2), dir, "server.key") },
		"another issuer": func(_ *Authority, dir string) {
			copyOf(issue(must(NewAuthority("other")), t.TempDir(), 2), dir, "server.key", "server.crt")
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, dir := authorityOfAge(t, 0)
			l, logs := &link{}, &logLines{}
			listenOn(t, l, Options{ID: 2, TLSDir: dir, Logger: logs.logger()}).Group(1).Serve(handlerFunc(echo))
			one := listenOn(t, &link{}, Options{ID: 1, TLSDir: issue(a, t.TempDir(), 1)})
			spoil(a, dir)
			time.Sleep(time.Minute)
			if !reaches(one, l) || logs.count("not reloaded") != 1 {
				t.Errorf("%s: the log is:\n%s", name, &logs.text)
			}
		})
	}
}

func TestAuthorityIsRotatedWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := must(NewAuthority("old")), must(NewAuthority("next"))
		dirs, l := []string{issue(old, t.TempDir(), 1), issue(old, t.TempDir(), 2)}, &link{}
		one, retired := listenOn(t, &link{}, Options{ID: 1, TLSDir: dirs[0]}), listenOn(t, &link{}, Options{ID: 3, TLSDir: issue(old, t.TempDir(), 3)})
		listenOn(t, l, Options{ID: 2, TLSDir: dirs[1]}).Group(1).Serve(handlerFunc(echo))
		trust := func(dir string, authorities ...*Authority) {
			var bundle []byte
			for _, a := range authorities {
				bundle = append(bundle, must(os.ReadFile(filepath.Join(issue(a, t.TempDir(), 9), "authority.crt")))...)
			}
			os.WriteFile(filepath.Join(dir, "authority.crt"), bundle, 0o600)
		}
		trust(retired.options.TLSDir, old, next)
		for number, step := range []func(dir string, id uint64){
			func(dir string, _ uint64) { trust(dir, old, next) },
			func(dir string, id uint64) { issue(next, dir, id) },
			func(dir string, _ uint64) { trust(dir, next) },
		} {
			for i, dir := range dirs {
				step(dir, uint64(i+1))
				time.Sleep(2 * reloadInterval)
				if isOver := number == 2 && i == 1; !reaches(one, l) || reaches(retired, l) == isOver {
					t.Fatalf("step %d on server %d: a member is rejected, or the old authority is still trusted", number, i+1)
				}
			}
		}
	})
}

func TestConfigHookCannotDropClientAuthentication(t *testing.T) {
	for _, auth := range []tls.ClientAuthType{tls.NoClientCert, tls.RequestClientCert, tls.VerifyClientCertIfGiven} {
		synctest.Test(t, func(t *testing.T) {
			a, dir := authorityOfAge(t, 0)
			config, l, hooked := must(LoadTLS(dir)), &link{}, 0
			config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
				hooked++
				return &tls.Config{Certificates: config.Certificates, ClientAuth: auth}, nil
			}
			listenOn(t, l, Options{ID: 2, PeerTLS: config}).Group(1).Serve(handlerFunc(echo))
			foreign := must(LoadTLS(issue(must(NewAuthority("other")), t.TempDir(), 1))).Certificates[0]
			member := must(LoadTLS(issue(a, t.TempDir(), 1)))
			for name, presented := range map[string]*tls.Certificate{"member": &member.Certificates[0], "foreign": &foreign, "no": {}} {
				client := member.Clone()
				client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return presented, nil }
				if got := reaches(listenOn(t, &link{}, Options{ID: 1, PeerTLS: client}), l); got != (name == "member") {
					t.Errorf("%v, %s certificate: accepted is %v", auth, name, got)
				}
			}
			if synctest.Wait(); hooked != 3 {
				t.Errorf("the hook was called %d times", hooked)
			}
		})
	}
}

func TestAuthorityFilesAreNeverOverwritten(t *testing.T) {
	dir := t.TempDir()
	var creators sync.WaitGroup
	created := make([]*Authority, 8)
	for i := range created {
		creators.Go(func() { created[i], _ = OpenAuthority(dir, "test") })
	}
	creators.Wait()
	certificate, key := filepath.Join(dir, "authority.crt"), filepath.Join(dir, "authority.key")
	for _, a := range append(created, must(OpenAuthority(dir, "test"))) {
		if a != nil && !a.isIn(certificate) {
			t.Error("concurrent calls return different authorities")
		}
	}
	before := must(os.ReadFile(key))
	if err := must(NewAuthority("other")).WriteServer(dir, 1); err == nil || !must(OpenAuthority(dir, "test")).isIn(certificate) {
		t.Errorf("another authority writes into the directory: %v", err)
	}
	os.Remove(certificate)
	if _, err := OpenAuthority(dir, "test"); err == nil || !strings.Contains(err.Error(), "authority.crt is missing") {
		t.Errorf("without the certificate: %v", err)
	}
	if !bytes.Equal(before, must(os.ReadFile(key))) {
		t.Error("the key was overwritten")
	}
}

func TestCertificateOfANewAuthorityIsAWarningUntilItIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		right, dir := authorityOfAge(t, 0)
		wrong, l := must(NewAuthority("wrong")), &link{}
		server := listenOn(t, l, Options{ID: 2, TLSDir: dir})
		server.Group(1).Serve(handlerFunc(echo))
		for i, a := range []*Authority{right, wrong, wrong, right, wrong} {
			issue(a, dir, 2)
			time.Sleep(2 * reloadInterval)
			if _, err := server.checkCertificate(); (err == errNewAuthority) != (a == wrong) {
				t.Errorf("after renewal %d: %v", i, err)
			}
		}
		if !reaches(listenOn(t, &link{}, Options{ID: 1, TLSDir: issue(wrong, t.TempDir(), 1)}), l) {
			t.Error("a server of the new authority is rejected")
		}
		if _, err := server.checkCertificate(); err != nil {
			t.Errorf("after a handshake: %v", err)
		}
	})
}

// In TLS 1.3 a client's handshake ends before the server has checked the client's certificate.
func TestNewAuthorityStaysAWarningWhileAPeerRejectsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, l := must(NewAuthority("old")), &link{}
		listenOn(t, l, Options{ID: 2, TLSDir: issue(old, t.TempDir(), 2)}).Group(1).Serve(handlerFunc(echo))
		dir := issue(old, t.TempDir(), 1)
		one, trusted := listenOn(t, &link{}, Options{ID: 1, TLSDir: dir}), filepath.Join(dir, "authority.crt")
		synctest.Wait()
		before := must(os.ReadFile(trusted))
		issue(must(NewAuthority("next")), dir, 1)
		os.WriteFile(trusted, append(before, must(os.ReadFile(trusted))...), 0o600)
		time.Sleep(2 * reloadInterval)
		if reaches(one, l) {
			t.Fatal("the peer accepts an authority that it does not have")
		}
		if _, err := one.checkCertificate(); err != errNewAuthority {
			t.Errorf("after a rejected handshake: %v", err)
		}
	})
}
