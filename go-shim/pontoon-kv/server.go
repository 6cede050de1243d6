package main

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/transport"
)

// timeout is how long a command waits for a majority.
const timeout = 10 * time.Second

// changeTimeout is how long a change of the members or of the leader may take.
const changeTimeout = time.Minute

// server answers clients in Redis' protocol.
type server struct {
	node     *raft.Node
	db       *database
	password []byte // empty: clients need none

	writes together
	reads  together // only waits until this server is up to date
}

func newServer(node *raft.Node, db *database, password []byte) *server {
	s := &server{node: node, db: db, password: password}
	s.writes.do = s.write
	s.reads.do = func(ctx context.Context, _ [][][]byte) ([][]byte, error) { return nil, node.Read(ctx) }
	return s
}

// handle answers a command, or puts it to those that are answered together.
func (s *server) handle(conn *connection, args [][]byte) {
	if _, err := find(args); err == nil && conn.isKnown {
		conn.group = append(conn.group, args)
		return
	}
	s.answer(conn)
	s.talk(conn, args)
}

// answer executes the commands on keys that a client has sent along with each other.
func (s *server) answer(conn *connection) {
	for len(conn.group) > 0 {
		replies, err := s.execute(conn.group)
		if err != nil {
			for _, args := range conn.group {
				conn.WriteError(s.refusal(args, err))
			}
			break
		}
		for _, reply := range replies {
			conn.WriteRaw(reply)
		}
		if conn.group = conn.group[len(replies):]; len(conn.group) > 0 {
			conn.Flush()
		}
	}
	conn.group = nil
}

// execute returns the replies to a group of commands, which share a place in the log. There
// are fewer if they become too large: then the other commands have not been executed.
func (s *server) execute(group [][][]byte) ([][]byte, error) {
	if replies, ok := s.read(group); ok {
		return replies, nil
	}
	return s.writes.execute(group)
}

// write executes commands on all servers.
func (s *server) write(ctx context.Context, group [][][]byte) ([][]byte, error) {
	result, err := s.node.Propose(ctx, encode(time.Now().UnixMilli(), group))
	if err != nil {
		return nil, err
	}
	return result.Value.([][]byte), nil
}

// read executes commands that change nothing, on any server; not ok if there are others, or
// no leader confirms that this server is up to date.
func (s *server) read(group [][][]byte) (replies [][]byte, ok bool) {
	for _, args := range group {
		if c, _ := find(args); c.writes {
			return nil, false
		}
	}
	if _, err := s.reads.execute(group); err != nil {
		return nil, false
	}
	now, size := time.Now().UnixMilli(), 0
	for _, args := range group {
		reply, ok := s.db.read(args, now)
		if !ok {
			return nil, false
		}
		replies = append(replies, reply)
		if size += len(reply); size >= replyMax {
			break
		}
	}
	return replies, true
}

// refusal tells a client where to go, as a Redis cluster does.
func (s *server) refusal(args [][]byte, err error) string {
	var notLeader *raft.NotLeaderError
	switch {
	case errors.Is(err, raft.ErrOverloaded):
		return "TRYAGAIN " + err.Error() + ": the command was not executed"
	case errors.Is(err, raft.ErrNoMajority):
		return "ERR " + err.Error() + " with RAFT REMOVE id FORCE"
	case errors.Is(err, errSyntax), errors.Is(err, errNumber), errors.Is(err, raft.ErrMembers):
		return "ERR " + err.Error()
	case !errors.As(err, &notLeader):
		return "ERR " + err.Error() + ": it may have been executed all the same"
	case !notLeader.Known || s.clientAddress(notLeader.Leader) == "":
		return "CLUSTERDOWN no leader is known: an election is under way, or a majority is down"
	}
	key := []byte{}
	if len(args) > 1 {
		key = args[1]
	}
	return fmt.Sprintf("MOVED %d %s", slot(key), s.clientAddress(notLeader.Leader))
}

func (s *server) clientAddress(id uint64) string {
	members, _ := s.node.Members()
	for _, m := range members {
		if m.ID == id {
			return clients(m.Address)
		}
	}
	return ""
}

// talk answers everything that is not about keys.
func (s *server) talk(conn *connection, args [][]byte) {
	name := strings.ToUpper(string(args[0]))
	switch {
	case name == "AUTH" && len(args) > 1:
		if subtle.ConstantTimeCompare(args[len(args)-1], s.password) != 1 {
			conn.WriteError("WRONGPASS invalid password")
			return
		}
		conn.isKnown = true
		conn.WriteString("OK")
	case name == "QUIT":
		conn.WriteString("OK")
		conn.hasQuit = true
	case !conn.isKnown:
		conn.WriteError("NOAUTH Authentication required.")
	case name == "PING" && len(args) > 1:
		conn.WriteBulk(args[1])
	case name == "PING":
		conn.WriteString("PONG")
	case name == "HELLO":
		conn.WriteError("NOPROTO unsupported protocol version") // clients go on with version 2
	case name == "SELECT" || name == "CLIENT" || name == "READONLY" || name == "READWRITE":
		conn.WriteString("OK")
	case name == "COMMAND" && len(args) == 1:
		describe(conn)
	case name == "COMMAND" || name == "CONFIG":
		conn.WriteArray(0)
	case name == "DBSIZE":
		s.db.mu.RLock()
		defer s.db.mu.RUnlock()
		conn.WriteInt(s.db.keys)
	case name == "INFO":
		conn.WriteBulkString(s.info())
	case name == "CLUSTER" && len(args) > 1:
		s.cluster(conn, strings.ToUpper(string(args[1])))
	case isRaft(args, "SNAPSHOT"):
		s.takeSnapshot(conn)
	case isRaft(args, "BACKUP"):
		s.streamBackup(conn)
	case name == "RAFT":
		if err := s.change(args[1:]); err != nil {
			conn.WriteError(s.refusal(nil, err))
			return
		}
		conn.WriteString("OK")
	default:
		_, err := find(args)
		conn.WriteError("ERR " + err.Error())
	}
}

func (s *server) info() string {
	state := s.node.Stats()
	text := fmt.Sprintf("# Server\r\npontoon_id:%d\r\ncluster_enabled:1\r\n# Replication\r\nrole:%s\r\nterm:%d\r\nleader:%d\r\n"+
		"commit_index:%d\r\napplied_index:%d\r\nlog_bytes:%d\r\nstarted:%d\r\n",
		state.ID, state.Role, state.Term, state.Leader, state.CommitIndex, state.AppliedIndex, state.StateBytes, state.Started)
	identity := s.node.Identity()
	text += fmt.Sprintf("cluster_id:%016x\r\nstorage_id:%016x\r\nuntrusted:%s\r\n", identity.Cluster, identity.Storage,
		strings.ReplaceAll(strings.Trim(fmt.Sprint(identity.Untrusted), "[]"), " ", ","))
	for _, p := range state.Peers {
		text += fmt.Sprintf("peer_%d:match_index=%d,active=%t,needs_snapshot=%t\r\n", p.ID, p.MatchIndex, p.IsActive, p.NeedsSnapshot)
	}
	return text
}

// cluster says that the leader has all slots, and the others are its replicas.
func (s *server) cluster(conn *connection, what string) {
	members, err := s.node.Members()
	state := s.node.State()
	switch {
	case err != nil:
		conn.WriteError("ERR " + err.Error())
	case what == "SLOTS" && state.HasLeader:
		conn.WriteArray(1)
		conn.WriteArray(2 + len(members))
		conn.WriteInt(0)
		conn.WriteInt(slots - 1)
		for _, wantLeader := range []bool{true, false} {
			for _, m := range members {
				if (m.ID == state.Leader) == wantLeader {
					host, port, _ := net.SplitHostPort(clients(m.Address))
					number, _ := strconv.Atoi(port)
					conn.WriteArray(3)
					conn.WriteBulkString(host)
					conn.WriteInt(number)
					conn.WriteBulkString(transport.ServerName(m.ID))
				}
			}
		}
	case what == "SLOTS":
		conn.WriteArray(0)
	case what == "INFO":
		conn.WriteBulkString(fmt.Sprintf("cluster_state:ok\r\ncluster_slots_assigned:%d\r\ncluster_known_nodes:%d\r\n", slots, len(members)))
	case what == "NODES":
		var lines strings.Builder // as Redis has them
		for _, m := range members {
			role := fmt.Sprintf("slave %040x", state.Leader)
			if m.ID == state.Leader {
				role = "master -"
			}
			if m.Learner {
				role = strings.Replace(role, " ", ",nofailover ", 1)
			}
			if m.ID == state.ID {
				role = "myself," + role
			}
			fmt.Fprintf(&lines, "%040x %s@0 %s 0 0 %d connected", m.ID, clients(m.Address), role, state.Term)
			if m.ID == state.Leader {
				fmt.Fprintf(&lines, " 0-%d", slots-1)
			}
			lines.WriteString("\n")
		}
		conn.WriteBulkString(lines.String())
	default:
		conn.WriteError("ERR unknown subcommand")
	}
}

var errRaft = fmt.Errorf("%w: say RAFT ADD id address clients-address, RAFT REMOVE id or RAFT LEADER id", errSyntax)

// change is a command that begins with RAFT, for the leader.
func (s *server) change(args [][]byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
	defer cancel()
	if len(args) < 2 {
		return errRaft
	}
	id, err := strconv.ParseUint(string(args[1]), 10, 64)
	if err != nil {
		return errNumber
	}
	switch what := strings.ToUpper(string(args[0])); {
	case what == "ADD" && len(args) == 4:
		return s.node.AddServer(ctx, raft.Member{ID: id, Address: address(string(args[2]), string(args[3]))})
	case what == "REMOVE" && len(args) == 3 && strings.EqualFold(string(args[2]), "FORCE"):
		return s.node.ForceRemoveServer(ctx, id)
	case what == "REMOVE":
		return s.node.RemoveServer(ctx, id)
	case what == "LEADER":
		return s.node.TransferLeadership(ctx, id)
	}
	return errRaft
}

// slots is the number of parts that a Redis cluster divides its keys into.
const slots = 16384

// slot is a key's part: a CRC-16 of it, or of what stands between braces.
func slot(key []byte) int {
	if _, rest, ok := strings.Cut(string(key), "{"); ok {
		if tag, _, ok := strings.Cut(rest, "}"); ok && tag != "" {
			key = []byte(tag)
		}
	}
	crc := uint16(0)
	for _, b := range key {
		crc ^= uint16(b) << 8
		for range 8 {
			carry := crc >> 15
			crc = crc<<1 ^ carry*0x1021
		}
	}
	return int(crc) % slots
}
