package hook

import (
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"

	"pontoon.dev/go-shim/trace"
)

// member is a server: its group, and its number there.
type member struct {
	group  uint16
	server int
}

// way is from one server of a group to another one.
type way struct {
	from member
	to   int
}

// group is the servers of one Raft.
type group struct {
	net   *network
	first any // the name that its server 0 has in the network
	event trace.Event
	// retired is true once another group has taken the names of its servers.
	retired bool
}

// groupOf returns the group whose servers the ends lead to. All years connect the ends
// before they call Make; ends that lead nowhere yet are those of one group.
func (c *cluster) groupOf(ends reflect.Value, me int) uint16 {
	if c.apart {
		return c.groupOfProcess(os.Args[1:], ends.Len(), me)
	}
	of := group{}
	name := ""
	if ends.Len() > me && me >= 0 {
		if e := c.ends[ends.Index(0).Interface()]; e != nil {
			of.net, of.first = e.net, e.server
		}
		if e := c.ends[ends.Index(me).Interface()]; e != nil && e.server != nil {
			name = groupName(fmt.Sprint(e.server), me)
		}
	}
	for i, g := range c.groups {
		if !g.retired && g.net == of.net && g.first == of.first {
			return uint16(i)
		}
	}
	number := uint16(len(c.groups))
	of.event = trace.Event{Kind: trace.Group, Server: trace.None, Peer: trace.None, Group: number, Text: name, Index: uint64(ends.Len())}
	c.groups = append(c.groups, of)
	// A test with one group has no need of its name.
	if number == 1 {
		c.record(c.groups[0].event)
	}
	if number > 0 {
		c.record(of.event)
	}
	return number
}

// retire ends the group of a server that starts with an empty persister, if that server had
// persisted state and no server of the group runs. The test has then removed the group, and
// starts a new one with the same names.
func (c *cluster) retire(m member) bool {
	if s := c.servers[m]; c.apart || s == nil || !s.saved {
		return false
	}
	for other, s := range c.servers {
		if other.group == m.group && s.alive {
			return false
		}
	}
	c.groups[m.group].retired = true
	return true
}

// groupOfProcess returns the group of a server that is a process, and sees no names of
// others. After the flags its arguments are the group's number, its own number there, and
// how many servers there are.
func (c *cluster) groupOfProcess(args []string, servers, me int) uint16 {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		args = args[1:]
	}
	if len(args) < 3 || args[1] != strconv.Itoa(me) || args[2] != strconv.Itoa(servers) {
		return 0
	}
	number, err := strconv.ParseUint(args[0], 10, 16)
	if err != nil || number == 0 {
		return 0
	}
	c.record(trace.Event{Kind: trace.Group, Server: trace.None, Peer: trace.None, Group: uint16(number), Text: args[0], Index: uint64(servers)})
	return uint16(number)
}

// groupName is what the name of a server says of its group: 101 of server-101-2, and
// ctrler of ctrler2.
func groupName(server string, me int) string {
	name := strings.TrimRight(strings.TrimSuffix(server, fmt.Sprint(me)), "-_. ")
	if digits := name[len(strings.TrimRight(name, "0123456789")):]; digits != "" {
		return digits
	}
	return name
}
