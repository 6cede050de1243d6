package main

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// tool returns the path of a program. A missing one skips the test, except in CI.
func tool(t *testing.T, name string) string {
	path, err := exec.LookPath(name)
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip(err)
	}
	return path
}

// session is a connection that shows replies as they are encoded.
type session struct {
	*testing.T
	net.Conn
	in *bufio.Reader
}

func connect(t *testing.T, at string) *session {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		conn, err := net.Dial("tcp", at)
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			return &session{t, conn, bufio.NewReader(conn)}
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func pack(args ...string) string {
	request := fmt.Sprintf("*%d\r\n", len(args))
	for _, arg := range args {
		request += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
	}
	return request
}

// receive returns a reply's header, and its content or elements.
func (s *session) receive() []string {
	s.SetDeadline(time.Now().Add(time.Minute))
	line, err := s.in.ReadString('\n')
	if err != nil {
		s.Fatal(err)
	}
	parts := []string{strings.TrimSuffix(line, "\r\n")}
	n, _ := strconv.Atoi(parts[0][1:])
	switch line[0] {
	case '$', '=':
		if n >= 0 {
			body := make([]byte, n+2)
			io.ReadFull(s.in, body)
			parts = append(parts, string(body[:n]))
		}
	case '%':
		n *= 2
		fallthrough
	case '*', '~':
		for range n {
			parts = append(parts, strings.Join(s.receive(), " "))
		}
	}
	return parts
}

func (s *session) call(args ...string) string {
	io.WriteString(s, pack(args...))
	return strings.Join(s.receive(), " ")
}

// randomCommand avoids replies that depend on the time: an expiry is in the past or far away. Relative
// expiries are only in the sequences that do not ask for them.
func randomCommand(rng *rand.Rand, isRelative bool) []string {
	pick := func(words ...string) string { return words[rng.IntN(len(words))] }
	forms := []string{
		"GET k", "MGET k k k", "STRLEN k", "GETRANGE k i i", "GETRANGE k i i",
		"SET k v", "SET k v", "SET k v o", "SET k v o o", "SET k v o o o", "SETNX k v", "MSET k v k v",
		"MSET k v k", "MSETNX k v k v", "MSETNX k v k", "GETSET k v", "GETDEL k", "GETEX k", "GETEX k o", "GETEX k o o", "APPEND k v", "INCR k", "DECR k",
		"INCRBY k v", "DECRBY k v", "EXISTS k k", "TOUCH k", "DEL k k", "UNLINK k", "TYPE k", "RENAME k k", "RENAMENX k k", "PERSIST k",
		"EXPIREAT k t", "PEXPIREAT k t", "EXPIREAT k t c", "PEXPIREAT k t c c", "EXPIRETIME k", "PEXPIRETIME k", "EXPIRE k x", "SETEX k x v",
		"MULTI", "EXEC", "EXEC", "EXEC", "DISCARD", "WATCH k k", "WATCH k", "UNWATCH", "PING", "PING v", "PING v v", "ECHO v", "SELECT 0",
		"CLIENT GETNAME", "CLIENT SETNAME v", "KEYS p", "KEYS p", "SCAN 0 COUNT 1000 MATCH p", "SCAN 0 COUNT 0", "SCAN z", "FLY k", "GET", "FLUSHDB c",
	}
	if isRelative {
		forms = slices.DeleteFunc(forms, func(form string) bool { return strings.Contains(form, "TIME") || strings.Contains(form, " t c") })
		forms = append(forms, "EXPIRE k r", "PEXPIRE k r", "SETEX k r v", "PSETEX k r v", "EXPIRE k r NX", "EXPIRE k r XX", "TTL none", "PTTL none")
	}
	var args []string
	for word := range strings.FieldsSeq(pick(forms...)) {
		at := pick("4000000000000", "4000000000499", "4000000000500", "5000000000000", "9223372036854775807", "0", "-1", "x", "04")
		switch word {
		case "k":
			word = pick("a", "b", "ab", "a-", "{a}\x00\xff")
		case "v":
			word = pick("1", "-5", "007", "+1", "-0", " 1", "", "x\r\ny", "9223372036854775807", "-9223372036854775808", strings.Repeat("L", 1020))
		case "i":
			word = pick("0", "1", "2", "-1", "-2", "-30", "30", "x", "9223372036854775807", "-9223372036854775808")
		case "t":
			word = pick(at, at, "1")
		case "r":
			word = "100000000"
		case "x":
			word = pick("0", "-1", "1.5", "9223372036854775807", "9223372036854775")
		case "c":
			word = pick("NX", "XX", "GT", "lt", "sync")
		case "p":
			word = pick("*", "a*", "?", "[a-b]", "[^a]*", "*b", "a\\-", "[", "[b-a]?", "**-", "[a\\-]-", "")
		case "o":
			if word = pick("NX", "xx", "GET", "KEEPTTL", "PERSIST", "EXAT", "PXAT", "EX", "PX"); strings.HasSuffix(word, "AT") {
				args, word = append(args, word), at
			} else if word == "EX" || word == "PX" {
				if args, word = append(args, word), pick("0", "-1", "x"); isRelative {
					word = pick(word, "100000000")
				}
			}
		}
		args = append(args, word)
	}
	return args
}

// startRedis starts redis-server, and returns its address.
func startRedis(t *testing.T) string {
	program, at := tool(t, cmp.Or(os.Getenv("REDIS_SERVER"), "redis-server")), free(t)
	host, port, _ := net.SplitHostPort(at)
	server := exec.Command(program, "--bind", host, "--port", port, "--save", "", "--dir", t.TempDir(), "--protected-mode", "no")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
	})
	return at
}

// TestRepliesMatchRedis sends the same seeded commands over two connections to pontoon-kv and to
// redis-server. REDIS_SERVER selects the program, and PONTOON_SEEDS the number of sequences.
func TestRepliesMatchRedis(t *testing.T) {
	t.Parallel()
	at := startRedis(t)
	own, seeds := alone(t, ""), uint64(16)
	fmt.Sscan(os.Getenv("PONTOON_SEEDS"), &seeds)
	for seed := range seeds {
		var pairs [2][2]*session
		for i := range pairs {
			pairs[i] = [2]*session{connect(t, own), connect(t, at)}
			for _, s := range pairs[i] {
				s.call("HELLO", fmt.Sprint(2+seed%2))
				s.call("FLUSHALL")
			}
		}
		var inMulti [2]bool
		var history []string
		for rng := rand.New(rand.NewPCG(seed, 0)); len(history) < 1000; {
			i, args := rng.IntN(3)/2, randomCommand(rng, seed%4 >= 2)
			if seed%8 >= 4 && rng.IntN(3) == 0 {
				args = throughScript(rng, seed%4 >= 2)
			}
			isScan := args[0] == "KEYS" || args[0] == "SCAN"
			// Versions of Redis disagree on whether a nested MULTI or WATCH fails the transaction.
			if inMulti[i] && (isScan || args[0] == "MULTI" || args[0] == "WATCH") {
				continue
			}
			inMulti[i] = args[0] == "MULTI" || inMulti[i] && args[0] != "EXEC" && args[0] != "DISCARD"
			var replies [2]string
			for side, s := range pairs[i] {
				if replies[side] = s.call(args...); isScan { // the order of keys is unspecified
					replies[side] = strings.Join(slices.Sorted(slices.Values(strings.Fields(replies[side]))), " ")
				}
			}
			history = append(history, fmt.Sprintf("client %d: %.30q -> %.200q", i, args, replies[0]))
			if replies[0] != replies[1] {
				t.Errorf("seed %d:\n%s\nRedis replies %.200q", seed, strings.Join(history[max(0, len(history)-4):], "\n"), replies[1])
				break
			}
		}
	}
}

// Transactions are left out, because older versions of Redis queue no command at all at the limit.
func TestSameCommandsAsInRedisAreRejectedAtTheMemoryLimit(t *testing.T) {
	t.Parallel()
	redis, rng := connect(t, startRedis(t)), rand.New(rand.NewPCG(0, 0))
	redis.expect("CONFIG SET maxmemory 1", "+OK")
	for range 3000 {
		args := randomCommand(rng, rng.IntN(2) == 0)
		if c, _ := resolve(bytes.Split([]byte(strings.Join(args, "\t")), []byte("\t"))); c != nil && c.run != nil {
			if got := redis.call(args...); (got == oom) != c.has(addsData) {
				t.Fatalf("%.30q: Redis replies %.100q", args, got)
			}
		}
	}
}
