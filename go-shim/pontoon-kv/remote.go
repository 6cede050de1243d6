package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
	"pontoon.dev/go-shim/pontoon-kv/internal/address"
)

// redirectPause is the time between two attempts to reach the leader.
const redirectPause = 50 * time.Millisecond

// remote is a connection to a server's client address, for the operator's commands.
type remote struct {
	redis.Conn
	at string
}

// dial connects to a server, and authenticates if there is a password.
func dial(at string, a access) (*remote, error) { return dialWithin(timeout, at, a) }

func dialWithin(limit time.Duration, at string, a access) (*remote, error) {
	at, err := address.Dial(at)
	if err != nil {
		return nil, err
	}
	conn, err := redis.Dial("tcp", at, redis.DialPassword(a.password), redis.DialUseTLS(a.tls != nil), redis.DialTLSConfig(a.tls),
		redis.DialConnectTimeout(limit), redis.DialTLSHandshakeTimeout(limit), redis.DialReadTimeout(limit), redis.DialWriteTimeout(limit))
	if rejected, ok := err.(redis.Error); ok && a.undecoded != "" && strings.HasPrefix(string(rejected), "WRONGPASS") {
		return dialWithin(limit, at, access{password: a.undecoded, tls: a.tls})
	}
	r := &remote{conn, at}
	if isDialError(err) || isCertificateError(err) {
		return r, err
	}
	return r, r.explain(err)
}

// call sends a command and returns its reply as text.
func (r *remote) call(limit time.Duration, args ...string) (string, error) {
	result, err := redis.DoWithTimeout(r.Conn, limit, args[0], redis.Args{}.AddFlat(args[1:])...)
	return format(result), r.explain(err)
}

// callWhileAlive is call without a limit, for as long as the server replies on other connections.
func (r *remote) callWhileAlive(a access, args ...string) (string, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		for !wait(ctx.Done(), changeTimeout) {
			if _, err := callOnce(r.at, a, timeout, "PING"); err != nil && !errors.As(err, new(redis.Error)) {
				r.Close()
			}
		}
	}()
	return r.call(0, args...)
}

// callOnce sends one command to one server.
func callOnce(at string, a access, limit time.Duration, args ...string) (string, error) {
	conn, err := dialWithin(limit, at, a)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.call(limit, args...)
}

// explain adds the likely cause to an error that does not name it.
func (r *remote) explain(err error) error {
	if rejected, isReply := err.(redis.Error); strings.HasPrefix(string(rejected), "NOAUTH") {
		return fmt.Errorf("%w Give -password-file before the address", err)
	} else if err == nil || isReply {
		return err
	}
	return fmt.Errorf("no reply from %s, which must be a server's -clients address (with TLS, give -clients-ca): %w", r.at, err)
}

// format puts the elements of an array on separate lines. Nil is empty.
func format(result any) string {
	switch result := result.(type) {
	case nil:
		return ""
	case []byte:
		return string(result)
	case []any:
		var lines []string
		for _, item := range result {
			lines = append(lines, format(item))
		}
		return strings.Join(lines, "\n")
	}
	return fmt.Sprint(result)
}

// ask sends one command to a cluster and returns the reply. It follows redirects, and waits for a
// leader as long as timeout. It repeats only a command that is known not to have been executed.
func ask(first string, a access, args ...string) (string, error) {
	var leaderErr error // why the latest redirect could not be followed
	for at, deadline := first, time.Now().Add(timeout); ; time.Sleep(redirectPause) {
		r, err := dial(at, a)
		if err != nil && at == first {
			return "", err
		} else if err != nil {
			leaderErr = fmt.Errorf("%s redirects to the leader at %s: %w", first, at, err)
			if time.Now().After(deadline) {
				return "", leaderErr
			}
			at = first // another server may become the leader
			continue
		} else if at != first {
			leaderErr = nil
		}
		reply, err := r.callWhileAlive(a, args...)
		r.Close()
		var rejected redis.Error
		isRejected, isLate := errors.As(err, &rejected), time.Now().After(deadline)
		if isLate && leaderErr != nil && strings.HasPrefix(string(rejected), "MOVED ") {
			return "", leaderErr
		}
		if !isRejected || isLate {
			return reply, err
		}
		switch words := strings.Fields(string(rejected)); {
		case len(words) == 3 && words[0] == "MOVED":
			at = words[2]
		case len(words) > 0 && words[0] == "CLUSTERDOWN":
			at = first
		default:
			return "", err
		}
	}
}

// isRaft reports whether a command is RAFT with this subcommand and no argument.
func isRaft[T string | []byte](args []T, subcommand string) bool {
	return len(args) == 2 && strings.EqualFold(string(args[0]), "RAFT") && strings.EqualFold(string(args[1]), subcommand)
}

// parseRemote parses the flags of a command that connects to a server. The command takes between
// least and most other arguments, which form describes.
func parseRemote(flags *flag.FlagSet, form string, least, most int, args []string) (a access, rest []string, err error) {
	o := &options{}
	flags.StringVar(&o.password, "password-file", "", "file with the password that clients need")
	flags.StringVar(&o.clientsCA, "clients-ca", "", "use TLS, and trust the authorities in this PEM file")
	if rest, err = parseCommand(flags, "[-password-file FILE] [-clients-ca FILE] "+form, least, most, args); err != nil {
		return a, nil, err
	}
	if rest[0], err = address.Dial(rest[0]); err != nil {
		return a, nil, err
	}
	a, err = o.clientAccess()
	return a, rest, err
}

// sendCommand is "pontoon-kv send".
func sendCommand(args []string) error {
	a, args, err := parseRemote(flag.NewFlagSet("send", flag.ExitOnError), "HOST:PORT COMMAND…", 2, argumentsMax, args)
	if err != nil {
		return err
	}
	if isRaft(args[1:], "BACKUP") {
		return errors.New("RAFT BACKUP replies with a stream: use pontoon-kv backup")
	}
	reply, err := ask(args[0], a, args[1:]...)
	if err != nil {
		return err
	}
	_, err = fmt.Println(reply)
	return err
}

// snapshotCommand is "pontoon-kv snapshot".
func snapshotCommand(args []string) error {
	a, args, err := parseRemote(flag.NewFlagSet("snapshot", flag.ExitOnError), "HOST:PORT", 1, 1, args)
	if err != nil {
		return err
	}
	index, err := ask(args[0], a, "RAFT", "SNAPSHOT")
	if err != nil {
		return err
	}
	fmt.Printf("The server at %s has a snapshot up to entry %s.\n", args[0], index)
	return nil
}
