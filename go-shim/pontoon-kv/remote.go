package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/redcon"
)

// redirectPause is the time between two attempts to reach the leader.
const redirectPause = 50 * time.Millisecond

// remote is a connection to a server's client address, for the operator's commands.
type remote struct {
	net.Conn
	in *bufio.Reader
}

// replyError is an error reply of a server.
type replyError string

func (e replyError) Error() string { return string(e) }

// dial connects to a server, and authenticates if there is a password.
func dial(at, password string) (*remote, error) {
	conn, err := net.DialTimeout("tcp", at, timeout)
	if err != nil {
		return nil, err
	}
	r := &remote{conn, bufio.NewReader(conn)}
	if password != "" {
		if _, err := r.call(timeout, "AUTH", password); err != nil {
			r.Close()
			return nil, err
		}
	}
	return r, nil
}

// call sends a command and returns its reply.
func (r *remote) call(limit time.Duration, args ...string) (string, error) {
	if err := r.request(limit, args...); err != nil {
		return "", err
	}
	var reply strings.Builder
	_, err := r.reply(limit, &reply)
	return reply.String(), err
}

func (r *remote) request(limit time.Duration, args ...string) error {
	command := redcon.AppendArray(nil, len(args))
	for _, arg := range args {
		command = redcon.AppendBulkString(command, arg)
	}
	r.SetWriteDeadline(time.Now().Add(limit))
	_, err := r.Write(command)
	return err
}

// reply copies the next reply to w, and returns the character that gives its type. The elements of
// an array go on separate lines, and nil is empty.
func (r *remote) reply(limit time.Duration, w io.Writer) (kind byte, err error) {
	r.SetReadDeadline(time.Now().Add(limit))
	line, err := r.in.ReadSlice('\n')
	if err != nil {
		return 0, fmt.Errorf("no reply from %s, which must be a server's -clients address: %w", r.RemoteAddr(), err)
	}
	kind, text := line[0], strings.TrimSpace(string(line[1:]))
	n, notNumber := strconv.Atoi(text)
	switch {
	case kind == '-':
		err = replyError(text)
	case kind == '+' || kind == ':':
		_, err = io.WriteString(w, text)
	case kind != '$' && kind != '*' || notNumber != nil:
		err = fmt.Errorf("%s replied %.32q: give the server's -clients address", r.RemoteAddr(), line)
	case kind == '$' && n >= 0:
		if _, err = io.CopyN(w, r.in, int64(n)); err == nil {
			_, err = r.in.Discard(len("\r\n"))
		}
	case kind == '*':
		for i := 0; i < n && err == nil; i++ {
			if _, err = r.reply(limit, w); err == nil && i < n-1 {
				_, err = io.WriteString(w, "\n")
			}
		}
	}
	return kind, err
}

// ask sends one command to a cluster and returns the reply. It follows redirects, and waits for a
// leader as long as timeout. It repeats only a command that is known not to have been executed.
func ask(first, password string, args ...string) (string, error) {
	limit := changeTimeout + timeout
	if isRaft(args, "SNAPSHOT") {
		limit = snapshotTimeout + timeout
	}
	for at, deadline := first, time.Now().Add(timeout); ; time.Sleep(redirectPause) {
		r, err := dial(at, password)
		if err != nil {
			if at == first || time.Now().After(deadline) {
				return "", err
			}
			at = first // the leader that it named is down
			continue
		}
		reply, err := r.call(limit, args...)
		r.Close()
		var rejected replyError
		if !errors.As(err, &rejected) || time.Now().After(deadline) {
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
func parseRemote(name, form string, least, most int, args []string) (password string, rest []string, err error) {
	flags := flag.NewFlagSet(name, flag.ExitOnError)
	file := flags.String("password-file", "", "file with the password that clients need")
	flags.Parse(args)
	if flags.NArg() < least || flags.NArg() > most {
		return "", nil, fmt.Errorf("usage: pontoon-kv %s [-password-file FILE] %s", name, form)
	}
	if *file == "" {
		return "", flags.Args(), nil
	}
	secret, err := (&options{password: *file}).readPassword()
	return string(secret), flags.Args(), err
}

// sendCommand is "pontoon-kv send".
func sendCommand(args []string) error {
	password, args, err := parseRemote("send", "HOST:PORT COMMAND…", 2, argumentsMax, args)
	if err != nil {
		return err
	}
	if isRaft(args[1:], "BACKUP") {
		return errors.New("RAFT BACKUP replies with a stream: use pontoon-kv backup")
	}
	reply, err := ask(args[0], password, args[1:]...)
	if err != nil {
		return err
	}
	_, err = fmt.Println(reply)
	return err
}

// snapshotCommand is "pontoon-kv snapshot".
func snapshotCommand(args []string) error {
	password, args, err := parseRemote("snapshot", "HOST:PORT", 1, 1, args)
	if err != nil {
		return err
	}
	index, err := ask(args[0], password, "RAFT", "SNAPSHOT")
	if err != nil {
		return err
	}
	fmt.Printf("The server at %s has a snapshot up to entry %s.\n", args[0], index)
	return nil
}
