package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/pontoon-kv/internal/address"
	"pontoon.dev/go-shim/pontoon-kv/internal/resp"
)

const (
	// redirectPause is the time between two attempts to reach the leader.
	redirectPause = 50 * time.Millisecond
	// outputBytes is how much of a reply send holds back in memory.
	outputBytes = 2 * valueMax
)

// ask is askInto for a short reply, which it returns.
func ask(first string, a access, args ...string) (string, error) {
	var text strings.Builder
	if err := askInto(&text, replyMax, first, a, args); err != nil {
		return "", err
	}
	return text.String(), nil
}

// askForOK is ask for a command that has succeeded only if the reply is OK.
func askForOK(first string, a access, args ...string) error {
	text, err := ask(first, a, args...)
	if err == nil && text != "OK" {
		return fmt.Errorf("%s replies %.64q instead of OK", first, text)
	}
	return err
}

// askInto sends one command to a cluster, and copies a reply of at most size bytes. It follows redirects, and waits
// for a leader as long as timeout. It repeats only a command that is known not to have been executed.
func askInto(to io.Writer, size int64, first string, a access, args []string) error {
	var leaderErr error // why the latest redirect could not be followed
	for at, deadline := first, time.Now().Add(timeout); ; time.Sleep(redirectPause) {
		r, err := dial(at, a)
		if err != nil && at == first {
			return err
		} else if err != nil {
			leaderErr = fmt.Errorf("%s redirects to the leader at %s: %w", first, at, err)
			if time.Now().After(deadline) {
				return leaderErr
			}
			at = first // another server may become the leader
			continue
		} else if at != first {
			leaderErr = nil
		}
		if _, err = r.call(timeout, "READONLY"); err == nil || isRejection(err) { // a proxy may reject it
			err = r.callWhileAlive(a, to, size, args)
		}
		r.Close()
		words, isLate := strings.Fields(rejectionIn(err)), time.Now().After(deadline)
		isRedirect := len(words) == 3 && words[0] == "MOVED"
		switch {
		case isLate && isRedirect && leaderErr != nil:
			return leaderErr
		case isLate:
			return err
		case isRedirect:
			at = words[2]
		case len(words) > 0 && (words[0] == "CLUSTERDOWN" || words[0] == "TRYAGAIN"):
			at = first
		default:
			return err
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
	if isRaft(args[1:], "BACKUP") || isRaft(args[1:], "RESCUE") {
		return fmt.Errorf("that command replies with a stream: use pontoon-kv %s", strings.ToLower(args[2]))
	}
	return printReply(os.Stdout, args[0], a, args[1:])
}

// printReply prints nothing before the reply is complete, unless it is too long to be held back.
func printReply(output io.Writer, first string, a access, args []string) error {
	start := newSpool(output)
	defer start.discard()
	rest := bufio.NewWriterSize(start, outputBytes)
	if err := askInto(rest, resp.Unlimited, first, a, args); err != nil {
		return err
	}
	if err := start.flush(); err != nil {
		return err
	}
	rest.WriteByte('\n')
	return rest.Flush()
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
	if _, err := strconv.ParseUint(index, 10, 64); err != nil {
		return fmt.Errorf("%s replies %.64q instead of an index", args[0], index)
	}
	fmt.Printf("The server at %s has a snapshot up to entry %s.\n", args[0], index)
	return nil
}
