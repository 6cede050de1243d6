package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/resp"
)

// identityMax is the size of a reply from a program that is not recognized yet.
const identityMax = 1 << 10

// proxyAdvice ends the errors of recognize. Some proxies, such as twemproxy, close the connection after PROBE.
const proxyAdvice = "a proxy there must pass on the command PROBE"

var errOtherProgram = errors.New("another program than pontoon-kv replies")

var (
	probeReply = regexp.MustCompile(`^\d+ [0-9a-f]{16} -?\d+$`)
	// clientLimitReply has a number, which the same error of Redis lacks.
	clientLimitReply = regexp.MustCompile(`^ERR max number of clients reached \(\d+\)$`)
)

// recognize sets r.identity, or fails unless pontoon-kv replies. The first reply must begin within
// firstReply, and every other wait has limit.
func (r *remote) recognize(firstReply, limit time.Duration) error {
	var text strings.Builder
	r.conn.expect(firstReply, limit)
	err := r.exchange(&text, identityMax, []string{"PROBE"})
	identity, isIdentity := parseProbe(text.String())
	switch {
	case err == nil && isIdentity:
		r.identity = identity
		return nil
	case clientLimitReply.MatchString(rejectionIn(err)):
		return err
	case isRejection(err):
		isServer, lateErr := r.recognizeWithoutProbe(limit)
		if isServer {
			return nil
		} else if lateErr != nil {
			err = lateErr
		}
	}
	var evidence string
	switch {
	case err == nil, isRejection(err):
		evidence = fmt.Sprintf("%.64q", text.String()+rejectionIn(err))
	case errors.Is(err, resp.ErrInvalid):
		evidence = err.Error()
	default:
		return fmt.Errorf("%w; %s", r.explain(err), proxyAdvice)
	}
	return fmt.Errorf("%w at %s, which must be a server's -clients address (%s); %s", errOtherProgram, r.at, evidence, proxyAdvice)
}

// recognizeWithoutProbe follows a rejection of PROBE, which can come from a proxy. Its question changes
// nothing, and needs no password. It returns an error only if the reply is late.
func (r *remote) recognizeWithoutProbe(limit time.Duration) (isServer bool, err error) {
	r.conn.expect(limit, 0)
	err = r.exchange(io.Discard, identityMax, []string{"ONCE"})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return false, err
	}
	return rejectionIn(err) == "ERR wrong number of arguments for 'once' command", nil
}

// parseProbe reads a reply to PROBE, and reports whether it is one.
func parseProbe(text string) (p probed, ok bool) {
	_, err := fmt.Sscanf(text, "%d %x %d", &p.server, &p.cluster, &p.wall)
	return p, err == nil && probeReply.MatchString(text)
}

// otherRedisAt returns cause, the error of a connection to an address, if a Redis server runs there, or else nil. Any
// other program that is not recognized may be a proxy through which clients do reach pontoon-kv.
func otherRedisAt(at string, secure *tls.Config, cause error) error {
	if !errors.Is(cause, errOtherProgram) {
		return nil
	}
	conn, err := openRemote(probeTimeout, at, secure)
	if err != nil {
		return nil
	}
	defer conn.Close()
	info, _ := conn.call(probeTimeout, "INFO", "server")
	if strings.Contains(info, "\nexecutable:") { // pontoon-kv has no such field
		return cause
	}
	return nil
}
