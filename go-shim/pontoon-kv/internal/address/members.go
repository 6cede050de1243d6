package address

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/raft"
)

var (
	spacedSign     = regexp.MustCompile(` ?([=,]) ?`)
	wrongSeparator = regexp.MustCompile(`[,;|] ?(\d+=)`)
)

// ID parses a server ID.
func ID(text string) (uint64, error) {
	id, err := strconv.ParseUint(trim(text), 10, 64)
	if err != nil || id == 0 {
		return 0, fmt.Errorf("%q is not a server ID, which is a number above 0", text)
	}
	return id, nil
}

// Members parses a list of ID=LISTEN,CLIENTS with any white space between the members.
func Members(text string) ([]raft.Member, error) {
	text = spacedSign.ReplaceAllString(strings.Join(strings.FieldsFunc(text, isBlank), " "), "$1")
	switch {
	case text == "":
		return nil, errors.New("the list of members is empty")
	case strings.ContainsAny(text, `"'“”‘’`):
		return nil, fmt.Errorf("remove the quotation marks from the value %s", text)
	case wrongSeparator.MatchString(text):
		return nil, fmt.Errorf("separate the members by spaces, each as ID=LISTEN,CLIENTS: %q", wrongSeparator.ReplaceAllString(text, " $1"))
	}
	var members []raft.Member
	for _, word := range strings.Fields(text) {
		m, err := member(word)
		if err != nil {
			return nil, fmt.Errorf("%q is not ID=LISTEN,CLIENTS: %w", word, err)
		}
		for _, other := range members {
			if err := conflict(other, m); err != nil {
				return nil, err
			}
		}
		members = append(members, m)
	}
	return members, nil
}

func member(word string) (m raft.Member, err error) {
	id, pair, ok := strings.Cut(word, "=")
	if !ok {
		return m, errors.New("the ID is missing")
	}
	if m.ID, err = ID(id); err == nil {
		m.Address, err = Pair(pair)
	}
	return m, err
}

// conflict allows a shared address for clients, which may be a load balancer's.
func conflict(a, b raft.Member) error {
	if a.ID == b.ID {
		return fmt.Errorf("two members have ID %d", a.ID)
	}
	for _, pair := range [][2]string{{a.Address, b.Address}, {b.Address, a.Address}} {
		if listen := Servers(pair[0]); listen == Servers(pair[1]) || listen == Clients(pair[1]) {
			return fmt.Errorf("servers %d and %d both have the address %s", a.ID, b.ID, listen)
		}
	}
	return nil
}
