// Package address parses every address that pontoon-kv is given.
//
// A member's address is "LISTEN,CLIENTS": where other servers reach it, and where clients do. A valid
// address is returned as it was written, so that it equals the one that an earlier release stored.
package address

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

var (
	hostName   = regexp.MustCompile(`^([\w-]+\.)*[\w-]*$`)
	dottedQuad = regexp.MustCompile(`^\d+(\.\d+){2,}$`)
)

// isBlank includes the invisible characters that copied text often contains.
func isBlank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

func trim(text string) string { return strings.TrimFunc(text, isBlank) }

// Listen parses a HOST:PORT to listen at. The host may be empty, and the port 0.
func Listen(text string) (string, error) {
	endpoint, _, err := parse(text)
	return endpoint, err
}

// Dial parses a HOST:PORT to connect to.
func Dial(text string) (string, error) {
	endpoint, port, err := parse(text)
	if err == nil && port == 0 {
		return "", fmt.Errorf("%q has port 0, to which nothing can connect", text)
	}
	return endpoint, err
}

func parse(text string) (endpoint string, port int, err error) {
	endpoint = trim(text)
	if at := strings.LastIndexByte(endpoint, ':'); at > 0 {
		if ip, err := netip.ParseAddr(endpoint[:at]); err == nil && ip.Is6() { // without brackets, as Redis writes it
			endpoint = net.JoinHostPort(endpoint[:at], endpoint[at+1:])
		}
	}
	if port, err = check(endpoint); err != nil {
		return "", 0, fmt.Errorf("%q is not HOST:PORT: %w", text, err)
	}
	return endpoint, port, nil
}

func check(endpoint string) (port int, err error) {
	host, service, err := net.SplitHostPort(endpoint)
	_, notIP := netip.ParseAddr(host)
	switch {
	case strings.ContainsAny(endpoint, `"'“”‘’`):
		return 0, errors.New("remove the quotation marks")
	case strings.Contains(endpoint, "/"):
		return 0, errors.New("leave out the scheme and the path")
	case strings.ContainsAny(endpoint, ",;=") || strings.ContainsFunc(endpoint, isBlank):
		return 0, errors.New("give a single address, without an ID, separators or spaces")
	case err != nil && strings.Count(endpoint, ":") > 1:
		return 0, errors.New("it has too many colons, or is an IPv6 address without a port, which is written [::1]:6379")
	case err != nil && endpoint != "" && strings.Trim(endpoint, "0123456789") == "":
		return 0, fmt.Errorf("the host is missing, as in 127.0.0.1:%s", endpoint)
	case err != nil || service == "":
		return 0, errors.New("the port is missing")
	case notIP != nil && (!hostName.MatchString(host) || dottedQuad.MatchString(host)):
		return 0, fmt.Errorf("%q is neither a host name nor an IP address", host)
	}
	if port, err = net.LookupPort("tcp", service); err != nil {
		return 0, fmt.Errorf("the port %q is not a number up to 65535", service)
	}
	return port, nil
}

// List parses addresses to connect to, with commas or white space between them.
func List(text string) ([]string, error) {
	list := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || isBlank(r) })
	if len(list) == 0 {
		return nil, errors.New("the list is empty")
	}
	for i := range list {
		var err error
		if list[i], err = Dial(list[i]); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// IsHost reports whether a certificate can name text: an IP address, or a DNS name that may begin with "*.".
func IsHost(text string) bool {
	name := strings.TrimPrefix(text, "*.")
	return net.ParseIP(text) != nil || strings.Trim(name, "0123456789.-") != "" && hostName.MatchString(name)
}

// Pair parses a member's address.
func Pair(text string) (string, error) {
	parts := strings.Split(text, ",")
	if len(parts) != 2 {
		return "", fmt.Errorf("%q is not LISTEN,CLIENTS: give two addresses with a comma between them, for servers and for clients", text)
	}
	listen, listenErr := Dial(parts[0])
	clients, clientsErr := Dial(parts[1])
	if err := cmp.Or(listenErr, clientsErr); err != nil {
		return "", err
	} else if listen == clients {
		return "", fmt.Errorf("%q has the same address for servers and for clients: they need a port each", text)
	}
	return Join(listen, clients), nil
}

// Reachable is Pair for an address that other machines must be able to connect to.
func Reachable(text string) (string, error) {
	pair, err := Pair(text)
	if err == nil && HasWildcard(pair) {
		return "", fmt.Errorf("other machines cannot connect to %q: name this server's host", text)
	}
	return pair, err
}

// Join returns a member's address.
func Join(listen, clients string) string { return listen + "," + clients }

// Servers returns the part of a member's address that other servers connect to.
func Servers(pair string) string {
	listen, _, _ := strings.Cut(pair, ",")
	return listen
}

// Clients returns the part of a member's address that clients connect to.
func Clients(pair string) string {
	_, clients, _ := strings.Cut(pair, ",")
	return clients
}

// Split returns the host and the port of a valid endpoint.
func Split(endpoint string) (host string, port int) {
	host, service, _ := net.SplitHostPort(endpoint)
	port, _ = net.LookupPort("tcp", service)
	return host, port
}

// Redis returns an endpoint as Redis writes it: an IPv6 host has no brackets.
func Redis(endpoint string) string {
	if host, port := Split(endpoint); port != 0 {
		return host + ":" + strconv.Itoa(port)
	}
	return endpoint // an earlier release stored it unchecked
}

// HasWildcard reports whether a part of a member's address stands for all interfaces.
func HasWildcard(pair string) bool {
	return slices.ContainsFunc([]string{Servers(pair), Clients(pair)}, func(endpoint string) bool {
		host, _ := Split(endpoint)
		return host == "" || net.ParseIP(host).IsUnspecified()
	})
}

// IsLoopback reports whether only this machine can connect to an endpoint.
func IsLoopback(endpoint string) bool {
	host, _ := Split(endpoint)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
