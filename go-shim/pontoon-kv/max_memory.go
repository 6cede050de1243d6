package main

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"pontoon.dev/go-shim/raft"
)

// The leader enforces -max-memory before it appends a command. Apply never looks at the limit, so servers
// with different limits, or without one, apply the log alike.

var outOfMemory = failure("OOM command not allowed when used memory > 'maxmemory'.")

// barrier is a read that waits until this server has applied all committed entries.
var barrier = [][][]byte{{[]byte("dbsize")}}

func (s *server) isAtMemoryLimit() bool { return s.db.size.Load() >= s.maxMemory }

// memoryWarning returns the warning for /health, or "" below nine tenths of the limit.
func (s *server) memoryWarning() string {
	size := s.db.size.Load()
	if s.maxMemory == 0 || size < s.maxMemory-s.maxMemory/10 {
		return ""
	}
	effect := "will soon be"
	if size >= s.maxMemory {
		effect = "are"
	}
	return fmt.Sprintf("the data uses %s and -max-memory is %s, so commands that add data %s rejected: delete keys, or add memory and raise the limit",
		humanize.IBytes(uint64(size)), humanize.IBytes(uint64(s.maxMemory)), effect)
}

// logMemoryLimit warns when the data reaches the limit. It warns again only after the size has fallen
// well below that.
func (s *server) logMemoryLimit(logger *slog.Logger) {
	for isLogged := false; !wait(s.node.Done(), time.Second); {
		switch warning := s.memoryWarning(); {
		case warning == "":
			isLogged = false
		case !isLogged && s.isAtMemoryLimit():
			isLogged = true
			logger.Warn("pontoon-kv: " + warning)
		}
	}
}

// mayAddData reports whether a command is of a kind that the limit rejects.
func mayAddData(args [][]byte) bool {
	c := lookup(args[0])
	return c.has(addsData) || c.name == "once" && mayAddData(args[3:])
}

// isRepeated reports whether a command is a ONCE that will not be executed again. Its client must get
// the remembered reply or NOSESSION, because OOM would say that the request had no effect.
func (d *database) isRepeated(args [][]byte) bool {
	if !isOnce(args) {
		return false
	} else if !d.hasSession(args) {
		return true
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	request, isNumber := parseInteger(args[2])
	last, isKnown := d.once.Peek(string(args[1]))
	return isNumber && isKnown && request <= last.request
}

// mayReject reports whether the limit may reject one of the commands. It does not wait.
func (s *server) mayReject(group [][][]byte) bool {
	if s.maxMemory == 0 || !slices.ContainsFunc(group, mayAddData) {
		return false
	}
	state := s.node.State()
	isNewLeader := s.stampedTerm.Load() != state.Term // it may not have applied its predecessor's entries
	return state.Role == raft.Leader && (isNewLeader || s.isAtMemoryLimit())
}

// findRejected reports for each command whether the limit rejects it. The result is nil below the limit.
// A rejection is linearizable, like a read: it follows every deletion that was acknowledged before.
func (c *connection) findRejected(group [][][]byte) (rejected []bool, err error) {
	s := c.server
	if !s.mayReject(group) {
		return nil, nil
	}
	if _, err := c.execute(barrier); err != nil || !s.isAtMemoryLimit() {
		return nil, err
	}
	for _, args := range group {
		rejected = append(rejected, mayAddData(args) && !s.db.isRepeated(args))
	}
	return rejected, nil
}

// lacksMemoryFor reports whether MULTI must not queue a command. In doubt it is queued, since EXEC checks again.
func (c *connection) lacksMemoryFor(args [][]byte) bool {
	rejected, _ := c.findRejected([][][]byte{args})
	return slices.Contains(rejected, true)
}

// executeWithinLimit replies to the first commands of a pipeline. It stops where commands that are
// executed and commands that are rejected alternate, because a deletion makes room for those behind it.
func (c *connection) executeWithinLimit(group [][][]byte) ([]reply, error) {
	rejected, err := c.findRejected(group)
	switch first := slices.Index(rejected, true); {
	case err != nil:
		return nil, err
	case first < 0:
		return c.execute(group)
	case first > 0:
		return c.execute(group[:first])
	}
	count := slices.Index(append(rejected, false), false)
	return slices.Repeat([]reply{outOfMemory}, count), nil
}
