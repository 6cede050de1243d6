package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

func TestRejectedCommandsHaveNoEffect(t *testing.T) {
	s, large := connect(t, alone(t, "")), strings.Repeat("x", valueMax+1)
	for _, step := range [][2]string{
		{"MULTI", "+OK"}, {"INCR k", "+QUEUED"}, {"DISCARD", "+OK"}, {"SELECT 1", "-ERR SELECT is not allowed"},
		{"CONFIG SET save x", "-ERR unknown subcommand"}, {"CLIENT KILL ID 1", "-ERR unknown subcommand"},
		{"MULTI", "+OK"}, {"INCR k", "+QUEUED"}, {"SET k " + large, "-ERR a key or value exceeds the limit of 16 MiB"}, {"EXEC", "-EXECABORT"},
		{"MULTI", "+OK"}, {"KEYS *", "-ERR Command not allowed"}, {"INCR k", "+QUEUED"}, {"EXEC", "-EXECABORT"},
		{"MSET k " + large[1:] + " l " + large[1:], "-ERR the command exceeds the limit of 30 MiB"},
		{"CLUSTER KEYSLOT x{foo}", ":12182"}, {"CLUSTER INFO", "cluster_state:ok"}, {"DBSIZE", ":0"},
	} {
		if got := s.call(strings.Fields(step[0])...); !strings.Contains(got, step[1]) {
			t.Errorf("%.40s: %.80s, want %s", step[0], got, step[1])
		}
	}
	for _, first := range []string{"POST / HTTP/1.1", "GET / HTTP/1.0", "PUT /x HTTP/1.1", "EHLO host", "\x16\x03\x01"} {
		if got := talk(t, s.RemoteAddr().String(), first+"\r\n\r\nSET k 1\r\n"); !strings.HasPrefix(got, "-ERR Protocol error") || s.call("DBSIZE") != ":0" {
			t.Errorf("%q: %s", first, got)
		}
	}
}

func TestPipelinedRepliesAreNotCopied(t *testing.T) {
	s := connect(t, alone(t, ""))
	s.call("SET", "k", strings.Repeat("x", 1<<20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	io.WriteString(s, strings.Repeat(pack("GET", "k"), 100))
	_, err := io.CopyN(io.Discard, s.in, 100*int64(len("$1048576\r\n\r\n")+1<<20))
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > 8<<20 {
		t.Errorf("100 GETs allocated %d bytes: %v", allocated, err)
	}
}

func TestPipelineLargerThanSocketBuffersCompletes(t *testing.T) {
	s, word := connect(t, alone(t, "")), strings.Repeat("x", 100_000)
	s.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(s, strings.Repeat(pack("ECHO", word), 600)); err != nil {
		t.Fatal(err)
	}
	for range 600 {
		if s.receive()[1] != word {
			t.Fatal("a reply is corrupt")
		}
	}
}

func TestWatchLosesNoUpdate(t *testing.T) {
	at := alone(t, "")
	var all sync.WaitGroup
	for id := range 4 {
		s := connect(t, at)
		all.Go(func() {
			for done := 0; done < 50; {
				if id == 0 {
					s.call("INCR", "n")
					done++
					continue
				}
				s.call("WATCH", "n")
				n, _ := strconv.Atoi(strings.Fields(s.call("GET", "n") + " 0")[1])
				s.call("MULTI")
				if s.call("SET", "n", fmt.Sprint(n+1)); s.call("EXEC") == "*1 +OK" {
					done++
				}
			}
		})
	}
	all.Wait()
	if got := connect(t, at).call("GET", "n"); got != "$3 200" {
		t.Error(got)
	}
}

// The entries are literal, as a fixture of version 2. Never rewrite them.
func TestVersion2Entries(t *testing.T) {
	d := newDatabase()
	for _, step := range [][2]string{
		{"\x80\x00\x02\x64\x00\x00\x04\x06PSETEX\x01k\x041400\x03007\x02\x03TTL\x01k\x02\x04INCR\x01k", "*3 +OK :1 -ERR value is not"},
		{"\x80\x00\x02\x65\x08\x00\x02\x03DEL\x01k", fmt.Sprint(misplaced)},
		{"\x80\x00\x02\x66\x07\x66\x02\x03DEL\x01k", fmt.Sprint(watchExpired)},
		{"\x80\x00\x02\x67\x07\x68\x02\x04PTTL\x01k", "*1 :1397"},
	} {
		result := d.Apply(raft.Entry{Index: 7, Command: []byte(step[0])})
		if replies, ok := result.([]reply); ok {
			result = strings.ReplaceAll(string(array(replies...).resp2()), "\r\n", " ")
		}
		if !strings.HasPrefix(fmt.Sprint(result), step[1]) {
			t.Errorf("%q: %v, want %s", step[0], result, step[1])
		}
	}
	defer func(original func(error)) { halt = original }(halt)
	for _, entry := range []string{"\x80\x00\x03", "\x80\x00\x02\x67\x00\x00\x01\x03FLY"} {
		isHalted := false
		halt = func(error) { isHalted = true }
		if d.Apply(raft.Entry{Command: []byte(entry)}); !isHalted {
			t.Errorf("%q was skipped", entry)
		}
	}
}

func TestIdleServerFreesExpiredKeys(t *testing.T) {
	s := connect(t, alone(t, ""))
	s.call("SET", "k", "v", "PX", "1")
	(&cluster{T: t}).until("the key is freed", func() bool { return s.call("DBSIZE") == ":0" })
}

func TestKeyspaceMatchesAMapAndScanMissesNoKey(t *testing.T) {
	k, model, rng := newKeyspace(), map[string]string{}, rand.New(rand.NewPCG(1, 2))
	churn := func(steps int) {
		for range steps {
			key, data := fmt.Sprint(rng.IntN(5000)), strings.Repeat(fmt.Sprint(rng.IntN(10)), rng.IntN(1100))
			if rng.IntN(4) == 0 {
				k.remove([]byte(key))
				delete(model, key)
			} else {
				k.put([]byte(key), value{data: []byte(data)})
				model[key] = data
			}
		}
	}
	content := func(k *keyspace) map[string]string {
		all := map[string]string{}
		k.scan(0, 1<<62, func(key []byte, v value) { all[string(key)] = string(v.data) })
		return all
	}
	for i := range 1000 {
		k.put(fmt.Append(nil, "stable", i), value{})
		model[fmt.Sprint("stable", i)] = ""
	}
	churn(10_000)
	frozen, before, stable := k.freeze(), maps.Clone(model), map[string]bool{}
	for cursor, isFirst := uint64(0), true; isFirst || cursor != 0; isFirst = false {
		cursor = k.scan(cursor, 10, func(key []byte, _ value) {
			if bytes.HasPrefix(key, []byte("stable")) {
				stable[string(key)] = true
			}
		})
		churn(50)
	}
	if len(stable) != 1000 || k.count != len(model) || !maps.Equal(content(k), model) || !maps.Equal(content(frozen), before) {
		t.Errorf("SCAN found %d stable keys; %d keys of %d, or the content differs", len(stable), k.count, len(model))
	}
	for id, s := range k.segments {
		if id != k.head && 4*s.live < 3*len(s.records) {
			t.Errorf("segment %d has %d live bytes of %d", id, s.live, len(s.records))
		}
	}
}

// expiring is a transport whose certificate needs renewal.
type expiring struct{ raft.Transport }

func (expiring) CheckCertificate() (time.Time, error) { return time.Now().Add(time.Hour), io.EOF }

func TestCertificateNearExpiryIsOnlyAWarning(t *testing.T) {
	for want, voters := range map[int][]uint64{200: {1}, 503: {1, 2}} {
		node, err := raft.New(raft.Config{ID: 1, Voters: voters}, newDatabase(), &storage.Memory{}, expiring{new(transport.Network).Endpoint(1)})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		(&cluster{T: t}).until("a cluster ID", func() bool { return want == 503 || node.Identity().Cluster != 0 })
		s := newServer(node, newDatabase(), access{})
		close(s.located)
		for path, part := range map[string]string{"/health": "certificate", "/leader": "certificate", "/metrics": `warning{reason="certificate"} 1`} {
			got := httptest.NewRecorder()
			s.statusHandler().ServeHTTP(got, httptest.NewRequest("GET", path, nil))
			if path != "/metrics" && got.Code != want || !strings.Contains(got.Body.String(), part) {
				t.Errorf("%s with %d voters: %d %.100s", path, len(voters), got.Code, got.Body)
			}
		}
	}
}

func TestClusterInfoFailsWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.expect(c.all[0], "CLUSTER INFO", "cluster_state:ok")
	c.all[1].kill()
	if got := connect(t, c.all[0].clients).call("CLUSTER", "INFO"); !strings.Contains(got, "cluster_state:fail") {
		t.Error(got)
	}
}
