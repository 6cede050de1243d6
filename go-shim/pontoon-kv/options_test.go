package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pontoon.dev/go-shim/raft"
)

// A rejected command line names its mistake and leaves no data directory.
func TestCommandLineMistakesAreNamed(t *testing.T) {
	t.Parallel()
	dir, listen, clients := t.TempDir(), free(t), free(t)
	busy, err := net.Listen("tcp", free(t))
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	data, empty := filepath.Join(dir, "data"), filepath.Join(dir, "empty")
	os.WriteFile(empty, []byte("\ufeff\r\n"), 0o600)
	long := filepath.Join(dir, "long")
	os.WriteFile(long, []byte(strings.Repeat("p", passwordMax+1)), 0o600)
	bare := fmt.Sprintf("-data %s -listen %s -clients %s", data, listen, clients)
	server := bare + " -insecure -peers " + listen
	for args, want := range map[string]string{
		"":                                "see pontoon-kv -help",
		"-help":                           "pontoon-kv demo DIR",
		"help":                            "pontoon-kv demo DIR",
		"-version":                        "pontoon-kv ",
		"chek":                            `"chek" is not a command`,
		"check":                           "usage: pontoon-kv check DIR|FILE",
		"demo -help":                      "usage: pontoon-kv demo DIR",
		"certificates " + data:            "usage: pontoon-kv certificates DIR HOST",
		"certificates " + data + " 1 2 3": `"1" is not a host`,
		"send " + clients + " -password-file p GET k": "put -password-file before",
		"backup " + clients + " - -clients-ca ca":     "put -clients-ca before",
		"snapshot redis://" + clients:                 "scheme",
		"recover " + data:                             "has no log",
		bare + " -peers " + listen:                    "pontoon-kv certificates makes the directory",
		bare + " -insecure":                           "-peers are needed",
		bare + " -insecure true":                      "equals sign",
		server + " -listen :1":                        "give -address",
		server + "," + clients:                        "the address for clients",
		server + ",b":                                 "port is missing",
		"certificates " + data + " a:7001":            "without a port",
		server + " b:7001":                            "put quotes around",
		server + " -address " + listen:                "-address: ",
		server + " -clients 6379":                     "host is missing",
		server + " -snapshot-bytes 1,5GB":             "such as",
		server + " -max-memory 0.75":                  "give a size with a unit",
		server + " -data=~/data":                      "not expanded",
		server + " -password-file " + empty:           "is empty",
		server + " -password-file " + long:            "the limit is 16000",
		server + strings.Repeat(","+listen, 1024):     "at most 1024 servers",
		server + " -clients-ca " + empty:              "no complete PEM block",
		server + " -listen " + busy.Addr().String():   "in use",
		server + " -clients " + busy.Addr().String():  "in use",
		server + " -status " + busy.Addr().String():   "-status: ",
	} {
		if output, _ := run(os.Args[0], nil, strings.Fields(args)...); !strings.Contains(output, want) {
			t.Errorf("%s: %s", args, output)
		}
		if _, err := os.Stat(data); err == nil {
			t.Fatalf("%s has created the directory", args)
		}
	}
}

func TestRoleFlagsReachTheServer(t *testing.T) {
	listen := free(t)
	o, err := parseOptions([]string{"-learner", "-avoid-leadership", "-insecure", "-data", t.TempDir(), "-listen", listen, "-peers", listen})
	if err == nil {
		err = o.check()
	}
	if err != nil {
		t.Fatal(err)
	}
	var config raft.Config
	o.tune(&config)
	if !config.AvoidLeadership {
		t.Error("AvoidLeadership is not set")
	}
	s, err := o.open(access{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.membership.Close()
	if err := s.membership.Init(t.Context()); !strings.Contains(fmt.Sprint(err), "learner option") {
		t.Errorf("Init returned %v", err)
	}
}

func TestSizesTakeUnits(t *testing.T) {
	for text, want := range map[string]byteCount{"5000": 5000, "0x10": 16, "1_000": 1000, "64MiB": 64 << 20, "1.5 GB": 1_500_000_000} {
		if got := byteCount(0); got.Set(text) != nil || got != want {
			t.Errorf("%s: %d", text, got)
		}
	}
}

func TestMemoryLimitRejectsAShare(t *testing.T) {
	for text, want := range map[string]memoryLimit{"0": 0, "0.0": 0, "0MiB": 0, "1": 1, "0.75GiB": 768 << 20, "0.5kb": 500, "357913941.33": 357913941} {
		if got := memoryLimit(7); got.Set(text) != nil || got != want {
			t.Errorf("%s: got %d, want %d", text, got, want)
		}
	}
	for _, text := range []string{"0.75", ".5", "0.75 B", "1.5", "0.0001KiB", "75%", "0,75", "-1"} {
		if got := memoryLimit(0); got.Set(text) == nil {
			t.Errorf("%s is accepted as %d", text, got)
		}
	}
}

func TestPasswordFileWithAByteOrderMarkGivesItsTextAndAWarning(t *testing.T) {
	t.Parallel()
	for content, hasWarning := range map[string]bool{
		"secret\r\n": false, "\ufeffsecret\r\n": true, "\xff\xfes\x00e\x00c\x00r\x00e\x00t\x00\r\x00\n\x00": true,
	} {
		c := newIdleCluster(t)
		p := c.add(os.Args[0])
		c.must(os.WriteFile(c.path("password", 0), []byte(content), 0o600))
		c.listPeers(c.all)
		c.start(p, "-password-file", c.path("password", 0))
		c.expect(p, "AUTH secret", "+OK")
		_, err := ask(p.clients, access{password: content[:len(content)-2]}, "PING")
		if hasWarning != strings.HasPrefix(rejectionIn(err), "WRONGPASS") {
			t.Errorf("%q: a client that sends the file's bytes gets %v", content, err)
		}
		if output := c.output(p); strings.Contains(output, "gets WRONGPASS") != hasWarning {
			t.Errorf("%q: the server logs %q", content, output)
		}
	}
}

func TestPasswordInAnotherEncodingIsNotTakenForText(t *testing.T) {
	for password, want := range map[string]bool{
		"пароль 密码\tend": false, "caf\xe9": true, "\x3f\x04\x30\x04\x40\x04": true,
	} {
		if got := strings.ContainsFunc(password, isNotText); got != want {
			t.Errorf("%q: got %v", password, got)
		}
	}
}

func TestRemovedFlagsAreUsageErrors(t *testing.T) {
	t.Parallel()
	const advice = "pontoon-kv -help lists the flags"
	for args, want := range map[string]string{
		"-id 1": advice, "-bootstrap 1=a:1,a:2": advice, "-found=1=a:1,a:2": advice, "--join a:2": advice,
		"restore -id 1 FILE DIR":            "usage: pontoon-kv restore FILE DIR",
		"restore -address a:1,a:2 FILE DIR": "usage: pontoon-kv restore FILE DIR",
		"recover -address a:1,a:2 DIR":      "usage: pontoon-kv recover [-id ID] DIR",
	} {
		output, err := run(os.Args[0], nil, strings.Fields(args)...)
		if fmt.Sprint(err) != "exit status 2" || !strings.Contains(output, "not defined") || !strings.Contains(output, want) {
			t.Errorf("%s: %v\n%s", args, err, output)
		}
	}
}

func TestRedirectsWriteIPv6AsRedisDoes(t *testing.T) {
	t.Parallel()
	var at []string
	for range 2 {
		listener, err := net.Listen("tcp", "[::1]:0")
		if err != nil {
			t.Skip("this machine has no IPv6: ", err)
		}
		listener.Close()
		_, port, _ := net.SplitHostPort(free(t))
		at = append(at, "[::1]:"+port)
	}
	c := newIdleCluster(t)
	for _, clients := range at {
		c.add(os.Args[0]).clients = clients
	}
	c.create()
	plain := strings.NewReplacer("[", "", "]", "")
	c.until("a redirect without brackets", func() bool {
		return slices.ContainsFunc(c.all, func(p *process) bool {
			_, err := c.query(p, "SET", "k", "v")
			return err != nil && strings.HasSuffix(err.Error(), " "+plain.Replace(c.all[2-p.id].clients))
		})
	})
	for _, p := range c.all {
		if nodes, err := ask(plain.Replace(p.clients), access{}, "CLUSTER", "NODES"); err != nil || !strings.Contains(nodes, " "+plain.Replace(p.clients)+"@") {
			t.Errorf("%s, %v", nodes, err)
		}
		if reply, err := ask(p.clients, access{}, "SET", "k", "v"); reply != "OK" {
			t.Error(err)
		}
	}
}

// get returns the body of a page of -status, or "".
func get(at, path string) string {
	web := http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := web.Get("http://" + at + path)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func TestForgottenConnectionsLeaveDescriptorsForTheLog(t *testing.T) {
	t.Parallel()
	c, status := newCluster(t, 1), free(t)
	p := c.all[0]
	p.kill()
	p.env = []string{"PONTOON_KV_FILES=256"}
	c.start(p, "-status", status)
	c.expect(p, "SET paid yes", "+OK")
	writer := connect(t, p.clients)
	writer.call("PING")
	for range 300 {
		io.WriteString(connect(t, status), "GET /health HTTP/1.1\r\nHost: kv\r\n\r\n")
		connect(t, p.clients)
	}
	c.until("a new monitor is served", func() bool { return get(status, "/health") == "ok\n" })
	if got := writer.call("SET", "k", "v") + writer.call("RAFT", "SNAPSHOT"); !strings.HasPrefix(got, "+OK:") {
		t.Errorf("a snapshot needs a new file: %s", got)
	}
}

// Redis and the released builds keep an idle client, and connection pools rely on that.
func TestIdleTimeoutIsOffByDefault(t *testing.T) {
	if o, err := parseOptions(nil); err != nil || o.idleTimeout != 0 {
		t.Errorf("the options are %+v (%v)", o, err)
	}
}

func TestIdleClientsAreClosed(t *testing.T) {
	t.Parallel()
	at := aloneWithin(t, "", 200*time.Millisecond)
	for _, input := range []string{"", "PING\r\n", "*2\r\n$3\r\nGET"} {
		s := connect(t, at)
		s.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(s, input)
		if _, err := io.ReadAll(s); os.IsTimeout(err) {
			t.Errorf("after %q: %v", input, err)
		}
	}
	server, client := net.Pipe() // a client that reads no reply
	defer client.Close()
	d := &duplex{Conn: server, idleTimeout: time.Millisecond}
	d.mayReadAhead.Store(true)
	if _, err := d.Write([]byte("+OK\r\n")); err == nil {
		t.Error("the write has succeeded")
	}
}

func TestFlagErrorIsNotFollowedByTheUsage(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{"-down-after one": `invalid value "one" for flag -down-after`, "-nosuch": "not defined: -nosuch"} {
		output, err := run(os.Args[0], nil, strings.Fields(args)...)
		if fmt.Sprint(err) != "exit status 2" || strings.Count(output, "\n") != 2 || !strings.Contains(output, want) || !strings.Contains(output, "pontoon-kv -help") {
			t.Errorf("%s: %v\n%s", args, err, output)
		}
	}
	if output, err := run(os.Args[0], nil, "-h"); err != nil || !strings.Contains(output, "-read-lease") {
		t.Errorf("-h: %v\n%s", err, output)
	}
}

func TestLongestPasswordFitsIntoHello(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	p, password := c.all[0], strings.Repeat("p", passwordMax)
	p.kill()
	c.must(os.WriteFile(c.path("password", 0), []byte(password), 0o600))
	c.start(p, "-password-file", c.path("password", 0))
	c.until("HELLO succeeds", func() bool {
		_, err := c.query(p, "HELLO", "2", "AUTH", "default", password, "SETNAME", strings.Repeat("n", 200))
		return err == nil
	})
}
